namespace OvirtSpm.Coordination.Hosts;

/// <summary>Forgets a host, so that its name and its host id can be used again.</summary>
/// <remarks>
/// The SPM acquires the host id as a joining node would, erases the host's records under it, and releases it. A host that starts at the
/// same moment is thus an ordinary rival for that host id. Marking the sector as free directly would let a late write free a live host.
/// </remarks>
/// <param name="hasVolumes">Whether volumes are recorded as active on a host id.</param>
sealed class HostRemoval(Membership membership, PoolFence fence, Func<int, Task<bool>> hasVolumes)
{
    const string Holder = "forgotten";

    /// <summary>R40: clears the entries that fencing has voided, which would block the next machine. Runs under the host id.</summary>
    public Func<int, Task> ClearEntries { get; init; } = _ => Task.CompletedTask;

    /// <summary>True if the lease name shows that the host id was last acquired in order to forget its host.</summary>
    public static bool IsHolder(string leaseName) =>
        leaseName.StartsWith(Holder + ".", StringComparison.Ordinal) && HostIdentity.IsLeaseName(leaseName);

    /// <summary>True if a free host id was released by a completed removal.</summary>
    public static bool IsErased(string leaseName, HostRecordPair records) =>
        IsHolder(leaseName) && records.Reading(0) is HostRecordReading.Absent;

    public async Task<ForgetHostReply> ForgetAsync(string nameOrId)
    {
        await membership.RefreshRecordsAsync();
        var host = DeadHostCheck.Only(await KnownHost.FindAsync(membership, nameOrId));
        if (membership.IsForgotten(host.View))
        {
            return new ForgetHostReply(host.Id, null);
        }
        // Read the sector, because the host table is only as recent as the SPM's last renewal.
        var isReleased = await membership.Keeper!.PeekAsync(host.Id) is { Timestamp: 0 };
        RefuseUnlessGone(isReleased ? host with { View = host.View with { State = HostState.Free } } : host);
        await RefuseVolumesAsync(host);
        if (!membership.TryLockOther(host.Id))
        {
            throw Refusal.Conflict($"{host} was not forgotten: a process on the SPM's host still uses its host id. Stop that process.");
        }
        try
        {
            await EraseAsync(host, await AcquireAsync(host));
        }
        finally
        {
            membership.UnlockOther(host.Id);
        }
        await membership.RefreshRecordsAsync();
        return new ForgetHostReply(host.Id, host.Record?.Name);
    }

    void RefuseUnlessGone(KnownHost host)
    {
        var why = host.State switch
        {
            _ when host.Id == membership.Identity.HostId => "it is the SPM. Stop its node, and send the request to another host",
            _ when !HostIdentity.IsLeaseName(host.View.Name) => "its host id belongs to another program, such as sanlock",
            HostState.Free or HostState.Dead => null,
            HostState.Live => "it is alive. Stop its node first",
            HostState.Unreadable => "its lease is damaged, so it counts as alive. 'spm lease show' has the details",
            _ => "it is not proven dead yet. Try again when 'spm host list' shows it as dead",
        };
        if (why is not null)
        {
            throw Refusal.Conflict($"{host} was not forgotten: {why}.");
        }
    }

    async Task RefuseVolumesAsync(KnownHost host)
    {
        if (await hasVolumes(host.Id))
        {
            throw Refusal.Conflict($"{host} was not forgotten: volumes are still active on it. Start its node and deactivate them. "
                + $"{Advice.ReleaseHost(host.Name)}.");
        }
    }

    async Task<LeaseKeeper> AcquireAsync(KnownHost host)
    {
        var keeper = membership.KeeperOfOther(host.Id, Holder);
        return await keeper.JoinAsync(CancellationToken.None) switch
        {
            JoinOutcome.Joined => keeper,
            JoinOutcome.Busy busy => throw Refusal.Conflict($"{host} was not forgotten: '{busy.Holder}' has just acquired its host id."),
            var other => throw Refusal.Unavailable($"{host} was not forgotten: {other}"),
        };
    }

    /// <remarks>R8: the host id is released only after each write has returned; after an I/O error it is left to expire.</remarks>
    async Task EraseAsync(KnownHost host, LeaseKeeper keeper)
    {
        var (layout, area) = (membership.ControlArea.Layout, new FencedArea(membership.ControlArea.Spm, fence));
        try
        {
            // The host may have run, and activated a volume, before its host id was acquired.
            await RefuseVolumesAsync(host);
            await ClearEntries(host.Id);
            long[] records =
            [
                layout.MemberRecordOffsetBytes(host.Id, 0), layout.MemberRecordOffsetBytes(host.Id, 1),
                layout.HostRecordOffsetBytes(host.Id, 0), layout.HostRecordOffsetBytes(host.Id, 1),
            ];
            foreach (var offset in records)
            {
                await (keeper.Deadline.Holds()
                    ? area.WriteAsync(offset, new byte[layout.SectorSize])
                    : throw Refusal.Unknown($"the storage was too slow to erase the records of {host}. It is safe to retry."));
            }
        }
        catch (Refusal)
        {
            await keeper.LeaveAsync();
            throw;
        }
        if (await keeper.LeaveAsync() is LeaveOutcome.LeftToExpire held)
        {
            throw Refusal.Unknown($"{host} was forgotten, but {held.Why}. Run 'spm host forget {host.Id}' when it is listed as dead.");
        }
    }
}
