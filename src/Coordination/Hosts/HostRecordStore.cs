namespace OvirtSpm.Coordination.Hosts;

/// <summary>The host records on the LUN. Each host writes its own and reads all.</summary>
sealed class HostRecordStore(IControlArea controlArea)
{
    readonly RecordTable<HostRecordPair> table = new(
        controlArea.Layout.SectorSize, controlArea.Layout.HostRecordsFirst.OffsetBytes, controlArea.Layout.HostRecordsSecond.OffsetBytes,
        (first, second, host) => HostRecordPair.Read(first, second, controlArea.Superblock.Pool, host));

    /// <summary>Writes this host's record without touching the newest valid copy, so that a torn write loses nothing.</summary>
    public async Task PublishAsync(Func<ulong, HostRecord> recordWithSequence, int hostId)
    {
        var pair = await ReadAsync(hostId);
        var record = recordWithSequence(pair.NextSequence);
        if (record.Problem() is { } problem)
        {
            throw Refusal.Invalid($"this host cannot write its host record to the LUN: {problem}.");
        }
        var sector = new byte[controlArea.Layout.SectorSize];
        record.Format(sector);
        await controlArea.Spm.WriteAsync(controlArea.Layout.HostRecordOffsetBytes(hostId, pair.NextCopy), sector);
    }

    public async Task<HostRecordPair> ReadAsync(int hostId)
    {
        var first = new byte[controlArea.Layout.SectorSize];
        var second = new byte[controlArea.Layout.SectorSize];
        await controlArea.Spm.ReadAsync(controlArea.Layout.HostRecordOffsetBytes(hostId, 0), first);
        await controlArea.Spm.ReadAsync(controlArea.Layout.HostRecordOffsetBytes(hostId, 1), second);
        return HostRecordPair.Read(first, second, controlArea.Superblock.Pool, hostId);
    }

    /// <summary>Reads the records of all host ids. Host h is at index h − 1.</summary>
    public Task<HostRecordPair[]> ReadAllAsync() => ReadUpToAsync(SpmLayout.Hosts);

    /// <summary>Like <see cref="ReadAllAsync"/>, but returns cached records for the ids above <paramref name="highestHost"/>.</summary>
    public Task<HostRecordPair[]> ReadUpToAsync(int highestHost) => table.ReadUpToAsync(controlArea.Spm, highestHost);
}
