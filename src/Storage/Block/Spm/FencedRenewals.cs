using OvirtSpm.Leases.HostId;
using OvirtSpm.Storage.Block.Spm.Devices;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>R40: finds the fenced boots that renew their host ids again, and has each reread the metadata.</summary>
/// <remarks>A host whose clocks were stopped sees no gap in its own renewals.</remarks>
/// <param name="ask">Null where no other node can be reached.</param>
sealed class FencedRenewals(SpmTerm term, Membership membership, AskForView? ask)
{
    /// <summary>The renewal that each boot had made when this term first saw its tag.</summary>
    readonly Dictionary<FencedBoot, (ulong Generation, ulong Timestamp)> lastRenewals = [];

    /// <summary>The latest notice to each boot, and whether it has arrived.</summary>
    readonly Dictionary<FencedBoot, Task<bool>> notices = [];

    volatile WarningReply[] warnings = [];

    public IReadOnlyList<WarningReply> Warnings => warnings;

    /// <summary>Calls must not overlap.</summary>
    public async Task CheckAsync()
    {
        List<WarningReply> found = [];
        foreach (var boot in FencedBoot.In(term.Volumes.Group.Tags))
        {
            if (membership.Keeper!.Hosts.Find(boot.Host) is { State: HostState.Live } host
                && await RecordOfAsync(host) is { } record && record.BootId == boot.Boot
                && await HasRenewedAsync(boot, host))
            {
                found.Add(FencedHost.Warning($"'{record.Name}'") with { HostId = host.Id });
                await NotifyAsync(boot, record.Url);
            }
        }
        warnings = [.. found];
    }

    async Task<HostRecord?> RecordOfAsync(HostView host)
    {
        if (membership.RecordOf(host.Id, host.Generation) is null)
        {
            await membership.RefreshRecordsAsync();
        }
        return membership.RecordOf(host.Id, host.Generation);
    }

    /// <summary>A host that was powered off counts as live until its host id expires, so only a later renewal is evidence.</summary>
    async Task<bool> HasRenewedAsync(FencedBoot boot, HostView host)
    {
        if (lastRenewals.TryGetValue(boot, out var last))
        {
            return (host.Generation, host.Timestamp).CompareTo(last) > 0;
        }
        if (await membership.Keeper!.PeekAsync(host.Id) is { } sector)
        {
            lastRenewals[boot] = (sector.OwnerGeneration, sector.Timestamp);
        }
        return false;
    }

    /// <summary>Does not wait for the answer, because the host may be cut off from the network.</summary>
    async Task NotifyAsync(FencedBoot boot, string url)
    {
        var isDue = !notices.TryGetValue(boot, out var last) || (last.IsCompleted && !await last);
        if (isDue && ask is not null && url.Length > 0)
        {
            notices[boot] = SendAsync(ask, url);
        }
    }

    static async Task<bool> SendAsync(AskForView ask, string url) =>
        await Refusal.OrNullAsync(() => ask(url, new DeviceViewRequest())) is not null;
}
