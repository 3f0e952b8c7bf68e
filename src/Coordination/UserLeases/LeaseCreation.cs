using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Coordination.UserLeases;

/// <summary>Creates and deletes named leases, and rebuilds their index, under the SPM's fence and one change at a time.</summary>
/// <remarks>
/// As in oVirt, the index record is marked as updating, the lease is written, and the mark is cleared. A crash in between leaves a lease
/// that cannot be looked up until the index is rebuilt from the leases themselves.
/// </remarks>
sealed class LeaseCreation(IControlArea controlArea, PoolFence fence, TimeProvider wallClock)
{
    readonly FencedArea area = new(controlArea.ExternalLeases, fence);

    /// <summary>Serializes changes: records share sectors, so concurrent writes could lose an update.</summary>
    readonly SemaphoreSlim mutex = new(1);

    /// <summary>The request id that created each lease in this term, by lease name.</summary>
    readonly Dictionary<string, string> createdBy = [];

    /// <param name="request">R24: the request id. A repeated request returns the lease that it created.</param>
    /// <exception cref="Refusal">The name is taken or invalid, there is no free slot, or the index is unusable.</exception>
    public async Task<LeaseReply> CreateAsync(string name, string? request = null)
    {
        UserLeaseName.Checked(name);
        return await SerializedAsync(async () =>
        {
            if (request is not null && createdBy.GetValueOrDefault(name) == request)
            {
                return (await new LeaseDirectory(controlArea).ListAsync()).First(lease => lease.Name == name);
            }
            var reply = await CreateLeaseAsync(name);
            if (request is not null)
            {
                createdBy[name] = request;
            }
            return reply;
        });
    }

    /// <remarks>
    /// A command joins before it looks a lease up, and this marks the record before it checks who has joined. So no ballot can still be
    /// writing to the area when another lease reuses it.
    /// </remarks>
    public Task<LeaseReply> DeleteAsync(string name) => SerializedAsync(async () =>
    {
        var directory = new LeaseDirectory(controlArea);
        var index = await directory.IndexAsync();
        var number = LeaseDirectory.Find(index, UserLeaseName.Checked(name));
        var lease = (await directory.ListAsync()).First(one => one.Name == name);
        if (lease.State != "free")
        {
            throw Refusal.Conflict($"lease '{name}' is {lease.State}, and only a free lease can be deleted. See 'spm lease list'.");
        }
        await LeaseIndexStore.WriteRecordAsync(area, index, number, XleasesRecord.Of(name, number) with { IsUpdating = true });
        var held = await HeldLeases.ReadAsync(controlArea);
        if (held.Hosts.FirstOrDefault(host => host.Timestamp != 0 && (ulong)host.HostId != held.Owner
            && (OfflineHostIds.IsOffline(host.HostId, host.Name) || !HostIdentity.IsLeaseName(host.Name ?? ""))) is { } rival)
        {
            await LeaseIndexStore.WriteRecordAsync(area, index, number, XleasesRecord.Of(name, number));
            throw Refusal.Conflict($"lease '{name}' was not deleted: host id {rival.HostId} belongs to 'spm lease hold' or another program "
                + "that may be acquiring it. Try again when 'spm lease show' lists that id as free.");
        }
        await area.WriteAsync(lease.OffsetBytes, new byte[controlArea.SectorSize]);
        await LeaseIndexStore.WriteRecordAsync(area, index, number, XleasesRecord.Free);
        createdBy.Remove(name);
        return lease;
    });

    /// <summary>Frees an index record whose lease does not exist.</summary>
    /// <returns>False if the record has changed, or a lease now exists at its offset.</returns>
    public Task<bool> FreeRecordAsync(int number, string name) => SerializedAsync(async () =>
    {
        var index = await new LeaseDirectory(controlArea).IndexAsync();
        if (index[number].Record?.Name != name
            || (await LeaseProbe.AtAsync(controlArea, controlArea.ExternalLeases, XleasesLayout.LeaseOffsetBytes(number)))
                .Fact != LeaseFact.None)
        {
            return false;
        }
        await LeaseIndexStore.WriteRecordAsync(area, index, number, XleasesRecord.Free);
        return true;
    });

    /// <summary>Rebuilds the index from the existing leases.</summary>
    /// <exception cref="Refusal">
    /// Two leases have the same name, or a damaged lease has no index record, so that its area would be reallocated.
    /// </exception>
    public Task<RebuildLeasesReply> RebuildAsync() => SerializedAsync(RebuildIndexAsync);

    async Task<T> SerializedAsync<T>(Func<Task<T>> change)
    {
        using var turn = await mutex.EnterAsync();
        var result = await change();
        // R1: the last write was issued in time, but it is known to precede a successor's writes only if the term has not ended.
        return fence.MayWrite() ? result : throw Refusal.Unknown(
            "this host stopped being SPM while it was updating the lease index. Check the result with 'spm lease list'; " +
            "it is safe to retry.");
    }

    async Task<LeaseReply> CreateLeaseAsync(string name)
    {
        var index = await LeaseIndexStore.ReadAsync(controlArea);
        if (index.Error == XleasesError.Empty)
        {
            // The domain was created without an index, so building one loses nothing.
            await RebuildIndexAsync();
        }
        index = await new LeaseDirectory(controlArea).IndexAsync();
        if (index.Find(name) is { } there)
        {
            LeaseDirectory.Find(index, name);
            throw Refusal.Conflict(
                $"lease '{name}' already exists, at byte {XleasesLayout.LeaseOffsetBytes(there)} of the volume 'xleases'.");
        }
        var capacity = XleasesLayout.Capacity(controlArea.ExternalLeases.SizeBytes);
        var number = index.FindFree(capacity)
            ?? throw Refusal.NoSpace($"the volume 'xleases' has room for {capacity} leases, and all are in use.");
        await LeaseIndexStore.WriteRecordAsync(area, index, number, XleasesRecord.Of(name, number) with { IsUpdating = true });
        var offset = XleasesLayout.LeaseOffsetBytes(number);
        await ResourceFormat.InitialiseAsync(area, offset, controlArea.Geometry, controlArea.Lockspace, name);
        await LeaseIndexStore.WriteRecordAsync(area, index, number, XleasesRecord.Of(name, number));
        return new LeaseReply(name, offset, "free", OwnerId: null, Generation: null, OwnerName: null, Version: 0, Problem: null);
    }

    async Task<RebuildLeasesReply> RebuildIndexAsync()
    {
        var old = await LeaseIndexStore.ReadAsync(controlArea);
        var sector = new byte[controlArea.SectorSize];
        var records = new SortedDictionary<int, XleasesRecord>();
        var unnamed = new List<string>();
        for (var number = 0; number < XleasesLayout.Capacity(controlArea.ExternalLeases.SizeBytes); number++)
        {
            var offset = XleasesLayout.LeaseOffsetBytes(number);
            await controlArea.ExternalLeases.ReadAsync(offset, sector);
            var error = LeaderRecord.TryParse(LeaderKind.Resource, sector, out var leader);
            if (error is RecordError.WrongMagic or RecordError.Cleared
                || (error == RecordError.None && !leader!.Lockspace.Matches(LeaseName.Of(controlArea.Lockspace))))
            {
                continue;
            }
            if (error != RecordError.None)
            {
                records.Add(number, old[number].Record switch
                {
                    { IsFree: false } known when known == XleasesRecord.Placeholder(number) => known,
                    { IsFree: false } known => XleasesRecord.Of(known.Name, number),
                    _ => throw Refusal.Damaged(
                        $"the index was not changed: the lease at byte {offset} of the volume 'xleases' is damaged: {error.Explain()}."),
                });
                continue;
            }
            var name = leader!.Resource.ToString();
            if (name.Length == 0)
            {
                continue;
            }
            if (XleasesRecord.CanName(name) && leader.Resource.Matches(LeaseName.Of(name)))
            {
                records.Add(number, XleasesRecord.Of(name, number));
                continue;
            }
            records.Add(number, XleasesRecord.Placeholder(number));
            unnamed.Add(
                $"the lease '{name}' at {offset} of the volume 'xleases' has a name that the index cannot store; " +
                "it cannot be looked up by name, and its area stays reserved. Remove it with the program that created it.");
        }
        if (records.Values.GroupBy(record => record.Name).FirstOrDefault(group => group.Count() > 1) is { } twice)
        {
            throw Refusal.Damaged($"the index was not changed: two leases are named '{twice.Key}'. Remove one of them with the program that created it.");
        }
        await LeaseIndexStore.WriteWholeAsync(area, controlArea.Lockspace, wallClock.GetUtcNow(), records);
        return new RebuildLeasesReply([.. records.Values.Where(record => !record.IsUpdating).Select(record => record.Name)], unnamed);
    }
}
