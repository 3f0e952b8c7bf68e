namespace OvirtSpm.Formats.SpmVolume;

/// <summary>The result of matching a host's two record copies against the generation of its host id.</summary>
public abstract record HostRecordReading
{
    private HostRecordReading()
    {
    }

    /// <summary>The record of the current generation.</summary>
    public sealed record Usable(HostRecord Record) : HostRecordReading;

    /// <summary>A record of another generation. Its address and timeouts do not apply to the current holder.</summary>
    public sealed record OtherIncarnation(HostRecord Record, ulong LeaseGeneration) : HostRecordReading;

    /// <summary>The host id has no record. If it is held, its holder is another program or is still joining (R23).</summary>
    public sealed record Absent : HostRecordReading;

    /// <summary>Neither copy is valid, and at least one is not empty.</summary>
    public sealed record Unreadable(RecordError First, RecordError Second) : HostRecordReading;
}

/// <summary>Both copies of one host's record.</summary>
public sealed record HostRecordPair(int Host, HostRecord? First, RecordError FirstError, HostRecord? Second, RecordError SecondError)
{
    /// <param name="first">The host's sector of the first region.</param>
    /// <param name="second">The host's sector of the second region.</param>
    public static HostRecordPair Read(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, Guid pool, int host)
    {
        var firstError = HostRecord.TryParse(first, pool, host, out var firstRecord);
        var secondError = HostRecord.TryParse(second, pool, host, out var secondRecord);
        return new(host, firstRecord, firstError, secondRecord, secondError);
    }

    /// <summary>Reads the records of all hosts; host h is at index h − 1.</summary>
    /// <param name="first">The region of the first copies, at least <see cref="SpmLayout.HostRecordBytes"/> long.</param>
    /// <param name="second">The region of the second copies, at least <see cref="SpmLayout.HostRecordBytes"/> long.</param>
    public static HostRecordPair[] ReadAll(SpmLayout layout, Guid pool, ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
    {
        var pairs = new HostRecordPair[SpmLayout.Hosts];
        for (var i = 0; i < pairs.Length; i++)
        {
            var at = i * layout.SectorSize;
            pairs[i] = Read(first.Slice(at, layout.SectorSize), second.Slice(at, layout.SectorSize), pool, i + 1);
        }

        return pairs;
    }

    /// <summary>The valid copy with the higher sequence number; null if neither is valid.</summary>
    public HostRecord? Newest => Copies.Newest;

    /// <inheritdoc cref="RecordCopies{T}.NextCopy"/>
    public int NextCopy => Copies.NextCopy;

    public ulong NextSequence => Copies.NextSequence;

    private RecordCopies<HostRecord> Copies => new(First, Second);

    /// <summary>R28: a record is usable only if its generation matches that of the host id.</summary>
    /// <param name="leaseGeneration">The generation in the host id's lease, read from the lockspace.</param>
    public HostRecordReading Reading(ulong leaseGeneration) =>
        Copies.Of(leaseGeneration) is { } current ? new HostRecordReading.Usable(current)
        : Newest is { } other ? new HostRecordReading.OtherIncarnation(other, leaseGeneration)
        : FirstError == RecordError.Empty && SecondError == RecordError.Empty ? new HostRecordReading.Absent()
        : new HostRecordReading.Unreadable(FirstError, SecondError);
}
