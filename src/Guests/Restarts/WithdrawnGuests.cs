using OvirtSpm.Health;

namespace OvirtSpm.Guests.Restarts;

/// <summary>R65: what a withdrawal means for guests: on the host that has lost its storage, and for their records on the SPM.</summary>
/// <remarks>Only <see cref="RecordAsync"/> uses the storage.</remarks>
sealed class WithdrawnGuests(AttachmentService disks, DefinitionStore store, GuestRuns runs, OtherDomains domains, GuestFolder folder)
{
    static readonly TimeSpan SearchLimit = TimeSpan.FromSeconds(4);

    readonly LiveHost host = disks.Host;

    IEnumerable<Attachment> InUse => disks.List.All.Where(one => !one.HasEnded && !HasExited(one));

    /// <returns>Null if nothing but these guests uses the domain on this host.</returns>
    public async Task<string?> WhyNotAsync(IReadOnlyList<Guid> endable)
    {
        var others = InUse.Where(one => LibvirtAddress.DomainOf(one.Guest) is not { } guest || !endable.Contains(guest)).ToList();
        if (others.Select(one => one.GuestName).OfType<string>().Distinct().Order(StringComparer.Ordinal).ToList() is [_, ..] names)
        {
            return $"that would end {Words.Named("guest", names)}, which the pool would not restart";
        }
        if (await FindHeldElsewhereAsync(endable) is { } held)
        {
            return $"guest '{held}' also has a disk in another lost domain, from which the host cannot withdraw";
        }
        try
        {
            var volume = others.FirstOrDefault()?.Volume ?? await FindUnattachedAsync().WaitAsync(SearchLimit, host.Clock);
            return volume is null ? null : $"a program other than its marked guests uses volume {volume}";
        }
        catch (TimeoutException)
        {
            return "it cannot tell which programs use its volumes";
        }
    }

    /// <summary>H29: the ends that are only noted on this host, and after which the pool would not restart the guest.</summary>
    public List<UnsavedStop> FindStops()
    {
        List<UnsavedStop> stops = [];
        foreach (var guest in store.Seen.Where(one => runs.Traces.UnfinishedRuns.Contains(one.Uuid)))
        {
            if (HostRun.Read(folder, guest.Uuid, host.Membership.Identity.BootId) is { Phase: not RunPhase.Arriving } run
                && RunEnd.Read(folder, guest.Uuid, run) is { Reason: not (RunEnd.NotStarted or RunEnd.Migrated) } end
                && end.DownCauseOf(RestartMark.IsIn(guest.Record)) is (null or DownCause.Unknown) and var down)
            {
                stops.Add(new(guest.Uuid, run.Id, down, SavedMemory.AfterRun(folder, guest.Name, end)));
            }
        }
        return stops;
    }

    /// <summary>A guest that needs no I/O would keep its addresses. One that only reads here keeps running.</summary>
    /// <returns>False if a QEMU could not be killed.</returns>
    public bool TryKillWriters()
    {
        var isDone = true;
        foreach (var writer in InUse.Where(one => one.State != AttachmentState.Reader).DistinctBy(one => one.Guest).ToList())
        {
            if (LibvirtAddress.DomainOf(writer.Guest) is { } guest && writer.GuestName is { } name)
            {
                isDone &= host.Libvirt.TryKill(guest, name);
            }
        }
        return isDone;
    }

    /// <summary>On the SPM: closes the runs that have ended on a host that has withdrawn.</summary>
    /// <returns>The stops whose records another host has in use.</returns>
    public async Task<IReadOnlyList<UnsavedStop>> RecordAsync(string withdrawn, IReadOnlyList<UnsavedStop> stops)
    {
        List<UnsavedStop> blocked = [];
        foreach (var stop in stops)
        {
            try
            {
                if (await store.FindAsync($"{stop.Guest}") is { } guest)
                {
                    await store.ChangeAsync(guest, now => Close(now.Record, withdrawn, stop));
                }
            }
            catch (Refusal busy) when (busy.Code == RefusalCode.Conflict)
            {
                blocked.Add(stop);
            }
        }
        return blocked;
    }

    static GuestRecord? Close(GuestRecord? record, string withdrawn, UnsavedStop stop)
    {
        if (record is not { IsRunning: true, IsMoving: false } || (record.Run, record.Host) != (stop.Run, withdrawn))
        {
            return null;
        }
        return record with { IsRunning = false, RunDisks = null, Down = record.IsStopWanted ? null : stop.Down, Memory = stop.Memory };
    }

    /// <summary>A guest whose disk stays in use in another domain would be ended here, and could start nowhere.</summary>
    async Task<string?> FindHeldElsewhereAsync(IReadOnlyList<Guid> endable)
    {
        var held = await Task.WhenAll(InUse.DistinctBy(one => one.Guest).Select(async one =>
        {
            var (replies, _) = await domains.AskAllAsync(new DefinitionStep.Use($"{LibvirtAddress.DomainOf(one.Guest)}"), SearchLimit);
            return replies.Exists(reply => reply.Use?.LostWith?.Except(endable).Any() == true) ? one.GuestName : null;
        }));
        return held.OfType<string>().FirstOrDefault();
    }

    bool HasExited(Attachment one) => one is { IsLibvirt: true, GuestName: { } name } && LibvirtFiles.HasExited(host.Libvirt.Root, name);

    /// <summary>Finds a volume that was activated by hand, and that a program has open.</summary>
    async Task<Guid?> FindUnattachedAsync()
    {
        foreach (var volume in (await host.Volumes.DisksAsync()).Except(disks.List.All.Select(one => one.Volume)))
        {
            if (await host.Volumes.IsOpenAsync(volume))
            {
                return volume;
            }
        }
        return null;
    }
}
