namespace OvirtSpm.Coordination.Hosts;

/// <summary>The member records on the LUN. Each host writes its own while it holds its host id, and reads all.</summary>
sealed class MemberRecordStore(IControlArea controlArea)
{
    readonly RecordTable<RecordCopies<MemberRecord>> table = new(
        controlArea.Layout.SectorSize, 0, SpmLayout.MemberRecords.SizeBytes / 2,
        (first, second, host) => Parse(first, second, controlArea.Superblock.Pool, host));
    ILeaseArea? area;

    /// <summary>Polls and lookups of unknown keys read through a separate handle, so that they cannot delay a lease renewal.</summary>
    ILeaseArea Area => area ??= controlArea.Aside(SpmLayout.MemberRecords);

    /// <param name="record">Builds the record for a given sequence number.</param>
    /// <exception cref="Refusal">A value does not fit in its field of the record.</exception>
    public async Task PublishAsync(int host, Func<ulong, MemberRecord> record)
    {
        var copies = await ReadAsync(host);
        var next = record(copies.NextSequence);
        if (next.Problem() is { } problem)
        {
            throw Refusal.Invalid($"this host cannot publish its messaging address on the LUN: {problem}.");
        }
        var sector = new byte[controlArea.Layout.SectorSize];
        next.Format(sector);
        await controlArea.Spm.WriteAsync(controlArea.Layout.MemberRecordOffsetBytes(host, copies.NextCopy), sector);
    }

    /// <summary>Revokes a dead host's key. No host accepts it until that host rejoins and writes a new record.</summary>
    /// <param name="fenced">The <c>spm</c> volume, guarded by the SPM's fence.</param>
    public async Task CloseAsync(int host, ulong generation, ILeaseArea fenced)
    {
        var copies = await ReadAsync(host);
        // A host may die before it has written a record for its generation, and the first release writes none.
        var last = copies.Newest ?? new MemberRecord(controlArea.Superblock.Pool, host, 0, 0, Guid.Empty, new string('0', 64), "", 0);
        if (generation == 0 || last.Generation > generation || last.Generation == generation && last.IsClosed)
        {
            return;
        }
        var sector = new byte[controlArea.Layout.SectorSize];
        (last with { Generation = generation, Sequence = copies.NextSequence, IsClosed = true }).Format(sector);
        await fenced.WriteAsync(controlArea.Layout.MemberRecordOffsetBytes(host, copies.NextCopy), sector);
    }

    /// <summary>R11: true if an operator has confirmed that this generation's machine is off, so none of its writes is in flight.</summary>
    public async Task<bool> IsConfirmedDeadAsync(HostHolder holder) => holder.IsReadable && SpmLayout.IsHost(holder.HostId)
        && await ReadAsync(holder.HostId) is { Newest: { IsClosed: true } closed } && closed.Generation == holder.Lease!.OwnerGeneration;

    /// <summary>Whether this generation, or a later one, was confirmed dead.</summary>
    public async Task<bool> IsClosedAsync(int host, ulong generation) =>
        await ReadAsync(host) is { Newest: { IsClosed: true } closed } && closed.Generation >= generation;

    /// <returns>The record with the promises of R58 and R64; null if this generation has not written one.</returns>
    public async Task<MemberRecord?> OfGenerationAsync(int host, ulong generation) =>
        await ReadAsync(host) is { Newest: { } record } && record.Generation == generation ? record : null;

    async Task<RecordCopies<MemberRecord>> ReadAsync(int host)
    {
        var (first, second) = (new byte[controlArea.Layout.SectorSize], new byte[controlArea.Layout.SectorSize]);
        await controlArea.Spm.ReadAsync(controlArea.Layout.MemberRecordOffsetBytes(host, 0), first);
        await controlArea.Spm.ReadAsync(controlArea.Layout.MemberRecordOffsetBytes(host, 1), second);
        return Parse(first, second, controlArea.Superblock.Pool, host);
    }

    /// <inheritdoc cref="RecordTable{T}.ReadUpToAsync"/>
    public Task<RecordCopies<MemberRecord>[]> ReadUpToAsync(int highestHost) => table.ReadUpToAsync(Area, highestHost);

    static RecordCopies<MemberRecord> Parse(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, Guid pool, int host)
    {
        MemberRecord.TryParse(first, pool, host, out var one);
        MemberRecord.TryParse(second, pool, host, out var other);
        return new RecordCopies<MemberRecord>(one, other);
    }
}
