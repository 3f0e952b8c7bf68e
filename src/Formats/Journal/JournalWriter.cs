using System.Collections.Immutable;

namespace OvirtSpm.Formats.Journal;

/// <summary>
/// Builds and places the journal blocks of one epoch. The caller writes each block, then calls <see cref="TookEffect"/> or
/// <see cref="Dropped"/>.
/// </summary>
/// <remarks>
/// R18: an epoch starts a new segment, which records where the predecessor's log ended. A block that does not fit starts the next segment
/// with a checkpoint, which frees the earlier segments.
/// </remarks>
public sealed class JournalWriter
{
    private readonly JournalGeometry _geometry;
    private readonly Guid _pool;
    private readonly ulong _epoch;
    private readonly JournalPosition? _predecessorEnd;
    private readonly JournalReading _before;
    private readonly ByteBuilder _records = new();
    private byte[] _buffer = [];
    private ulong _sequence;
    private int _offset;
    private bool _hasBegun;
    private (ulong Sequence, int Offset, ImmutableArray<JournalRecord> Records)? _pending;

    public JournalWriter(JournalGeometry geometry, Guid pool, ulong epoch, JournalReading before)
    {
        (_geometry, _pool, _epoch, _before) = (geometry, pool, epoch, before);
        (State, _predecessorEnd) = (before.State(), before.Log?.End);
        // Treat the previous segment as full, so that the first block starts a new one.
        (_sequence, _offset) = (before.FirstSequence(geometry, epoch) - 1, JournalGeometry.SegmentBytes);
    }

    /// <summary>The state after all blocks that have taken effect.</summary>
    public JournalState State { get; }

    /// <summary>Where the next block goes.</summary>
    public JournalPosition Position => new(_epoch, _sequence, _offset);

    /// <param name="commit">Null for records that belong to no metadata commit.</param>
    /// <returns>
    /// The offset in the <c>spm</c> volume and the bytes to write, valid until the next call. Null if the records do not fit in a block.
    /// </returns>
    public (long OffsetBytes, ReadOnlyMemory<byte> Bytes)? Next(CommitNote? commit, ImmutableArray<JournalRecord> records)
    {
        _records.Clear();
        foreach (var record in records)
        {
            JournalRecordCodec.Append(_records, record);
        }

        var size = _geometry.RoundUp(JournalBlock.HeaderBytes + _records.Length);
        return _offset + size <= JournalGeometry.SegmentBytes ? AppendBlock(commit, records, size) : StartSegment(commit, records);
    }

    /// <summary>Records that the last block and its commit, if any, are durable.</summary>
    public void TookEffect()
    {
        var (sequence, offset, records) = _pending ?? throw new InvalidOperationException("no block is under way");
        (_sequence, _offset, _pending, _hasBegun) = (sequence, offset, null, true);
        foreach (var record in records)
        {
            State.Apply(record);
        }
    }

    /// <summary>Records that the commit did not take effect, so that the next block overwrites the last one.</summary>
    /// <remarks>
    /// If the dropped block started a segment, the next block must start it again, because readers treat it as the newest.
    /// </remarks>
    public void Dropped()
    {
        if (_pending is { } dropped && dropped.Sequence > _sequence)
        {
            _offset = JournalGeometry.SegmentBytes;
        }

        _pending = null;
    }

    private (long, ReadOnlyMemory<byte>) AppendBlock(CommitNote? commit, ImmutableArray<JournalRecord> records, int size)
    {
        Reserve(size);
        var block = new JournalBlock(Position, commit, false, 0, HighestIn(records), records);
        block.Format(_pool, _records.Written, _buffer.AsSpan(0, size));
        _pending = (_sequence, _offset + size, records);
        return (_geometry.OffsetOf(_geometry.IndexOf(_sequence)) + _offset, _buffer.AsMemory(0, size));
    }

    private (long, ReadOnlyMemory<byte>)? StartSegment(CommitNote? commit, ImmutableArray<JournalRecord> records)
    {
        var (sequence, carried, sector) = (_sequence + 1, State.ToRecords(), _geometry.SectorSize);
        while (_before.IsSpared(_geometry, sequence))
        {
            sequence++;
        }

        _records.Clear();
        foreach (var record in carried.Concat(records))
        {
            JournalRecordCodec.Append(_records, record);
        }

        var size = _geometry.RoundUp(JournalBlock.HeaderBytes + _records.Length);
        if (size > _geometry.MaximumBlockBytes)
        {
            return null;
        }

        Reserve(sector + size);
        var isFirst = !_hasBegun;
        new SegmentHeader(_pool, _epoch, sequence, _geometry.IndexOf(sequence), isFirst, isFirst ? _predecessorEnd : null).Format(_buffer.AsSpan(0, sector));
        var block = new JournalBlock(
            new JournalPosition(_epoch, sequence, sector), commit, true, carried.Length, HighestIn(records), [.. carried, .. records]);
        block.Format(_pool, _records.Written, _buffer.AsSpan(sector, size));
        _pending = (sequence, sector + size, records);
        return (_geometry.OffsetOf(_geometry.IndexOf(sequence)), _buffer.AsMemory(0, sector + size));
    }

    private ulong HighestIn(ImmutableArray<JournalRecord> records) =>
        Math.Max(State.LastOperation, records.OfType<JournalRecord.Begun>().Select(begun => begun.Operation).DefaultIfEmpty().Max());

    private void Reserve(int bytes)
    {
        if (_buffer.Length < bytes)
        {
            _buffer = new byte[Math.Max(bytes, 2 * _buffer.Length)];
        }
    }
}
