using System.Buffers;
using System.Collections.Immutable;
using OvirtSpm.Formats.Journal;
using OvirtSpm.LvmMetadata;

namespace OvirtSpm.Coordination;

/// <summary>Locates and reads the journal on a device.</summary>
/// <param name="OffsetBytes">The device offset of the volume that contains the journal.</param>
sealed record JournalPlace(IPvArea Pv, long OffsetBytes, JournalGeometry Geometry, Guid Pool)
{
    /// <param name="text">
    /// The selected metadata, which shows whether the journal's last commit took effect. Null if no copy is readable.
    /// </param>
    /// <exception cref="IOException">The device failed.</exception>
    public async ValueTask<JournalReading> ReadAsync(VolumeGroup? text)
    {
        var glances = await ReadHeadersAsync();
        var segment = ArrayPool<byte>.Shared.Rent(JournalGeometry.SegmentBytes);
        var reading = await JournalReading.ReadAsync(
            Geometry, glances, index => ReadSegmentAsync(index, segment.AsMemory(0, JournalGeometry.SegmentBytes)),
            block => TookEffect(text, block));
        // Deliberately not in a finally block: after a failed read, the device may still write to the buffer.
        ArrayPool<byte>.Shared.Return(segment);
        return reading;
    }

    /// <summary>R57: whether the journal ends before a commit whose block is known to have been durable.</summary>
    /// <exception cref="IOException">The device failed.</exception>
    public async ValueTask<bool> EndsBeforeAsync(MetadataVersion known)
    {
        var headers = (await ReadHeadersAsync()).Select(segment => segment.Header).OfType<SegmentHeader>().ToList();
        var endsEarlier = !headers.Exists(header => header.Epoch >= known.Epoch);
        var segment = new byte[JournalGeometry.SegmentBytes];
        foreach (var header in headers.Where(header => header.Epoch >= known.Epoch).OrderByDescending(header => header.Sequence))
        {
            var log = JournalLog.Read((await ReadSegmentAsync(header.Index, segment)).Span, header, Geometry.SectorSize);
            foreach (var block in log.Blocks.Where(block => block.Commit is not null))
            {
                // A revert may have come between a commit's check of the headers and its block, so a newer last block proves nothing.
                var version = VersionOf(block);
                if (version == known || (version > known && block != log.Unsettled))
                {
                    return false;
                }
                endsEarlier |= version < known;
            }
        }
        // Without any commit of the epoch in sight, the ring may just have wrapped.
        return endsEarlier;
    }

    async ValueTask<ImmutableArray<SegmentSummary>> ReadHeadersAsync()
    {
        var glances = ImmutableArray.CreateBuilder<SegmentSummary>(Geometry.Segments);
        for (var index = 0; index < Geometry.Segments; index++)
        {
            var sector = new byte[Geometry.SectorSize];
            await Pv.ReadAsync(OffsetBytes + Geometry.OffsetOf(index), sector);
            var error = SegmentHeader.TryParse(sector, Pool, index, out var header);
            glances.Add(new SegmentSummary(index, header, error));
        }
        return glances.MoveToImmutable();
    }

    async ValueTask<ReadOnlyMemory<byte>> ReadSegmentAsync(int index, Memory<byte> bytes)
    {
        await Pv.ReadAsync(OffsetBytes + Geometry.OffsetOf(index), bytes);
        return bytes;
    }

    /// <summary>R24: determines from the metadata text whether a journal block's commit took effect.</summary>
    /// <remarks>
    /// A text of ours with the same version belongs to this commit: an epoch has one writer, and the next attempt overwrites the block of a
    /// failed commit. A foreign text with the same version was written instead of ours.
    /// </remarks>
    static bool TookEffect(VolumeGroup? text, JournalBlock block)
    {
        var version = VersionOf(block);
        return text is not null && (text.Version > version || (text.Version == version && text.HasTripwire));
    }

    static MetadataVersion VersionOf(JournalBlock block) => new(block.Position.Epoch, block.Commit!.Value.Seqno);
}
