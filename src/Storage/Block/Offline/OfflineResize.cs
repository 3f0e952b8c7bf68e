using OvirtSpm.Formats;
using OvirtSpm.Node.Offline;
using OvirtSpm.Storage.Block.Spm.Devices;

namespace OvirtSpm.Storage.Block.Offline;

/// <summary>Adds the new space of enlarged devices to a domain that no host is using, acting as its SPM (R20).</summary>
/// <remarks>
/// The second metadata area moves to the new end of the device, and its old location becomes allocatable, so a former SPM's late write to
/// it would land in a volume. Every host id must therefore have been released cleanly (R8), or confirmed dead by an operator (R11); an
/// expired lease is not enough (R42). A normal SPM term runs first, so that both copies are current and no operation is open.
/// </remarks>
static class OfflineResize
{
    const string What = DeviceGrowth.What;

    /// <param name="open">Opens the LUN. Each phase opens it separately, so that it acquires and releases its own locks.</param>
    /// <returns>The old and new size of each device.</returns>
    /// <exception cref="Refusal">The domain is in use, or a device cannot be resized.</exception>
    public static async Task<IReadOnlyList<ResizeDeviceReply>> RunAsync(Func<ILun> open, OfflinePorts ports, CancellationToken stop)
    {
        using (var lun = open())
        {
            var domain = await PoolDomain.OpenAsync(lun);
            await DeviceGrowth.PrepareAsync(lun, domain, domain.Group);
            await new DomainUse(domain, ports.BootClock).RefuseWhenUsedAsync(What, wait: false, stop, mayWait: false);
            await using var ended = await OfflineStoragePool.LeadAsync(lun, ports, wait: false, stop);
        }
        using var last = open();
        var mine = await PoolDomain.OpenAsync(last);
        var use = new DomainUse(mine, ports.BootClock);
        await use.RefuseWhenUsedAsync(What, wait: false, stop, mayWait: false);
        await using var spm = await OfflineSpm.JoinAsync(mine, ports, stop);
        return await spm.LeadAsync(wait: false, async fence =>
        {
            await use.RefuseNewcomersAsync(What, spm.Membership.Identity.HostId);
            using var entry = fence.Enter();
            return await CommitAsync(last, mine, ports, fence);
        }, stop);
    }

    /// <summary>The caller must hold the SPM lease, and no other host may be in the domain.</summary>
    internal static async Task<Led<IReadOnlyList<ResizeDeviceReply>>> CommitAsync(ILun lun, PoolDomain domain, OfflinePorts ports, PoolFence fence)
    {
        var read = await lun.ReadGroupAsync();
        var group = read.Group ?? throw Refusal.Damaged($"{lun.Path}: {What}: the volume group cannot be read: {read.Problem}");
        var grown = await DeviceGrowth.PrepareAsync(lun, domain, group);
        var areCopiesCurrent = read.UsedCopies == 2 && read.Copies.All(copy => copy.State is CopyState.Current or CopyState.Ignored);
        if (grown.Count > 0 && !areCopiesCurrent)
        {
            // The text that is copied to the new area must be the one that every reader selects.
            throw Refusal.Conflict($"{lun.Path}: {What}: one of the metadata copies is not current. A node, or any command that writes, "
                + "repairs this; 'spm metadata check' shows both.");
        }
        var before = group.PhysicalVolumes;
        if (grown.Count > 0)
        {
            byte[] text = [.. read.Copies.First(copy => copy.State is CopyState.Current).Text.Span, 0];
            foreach (var (index, device) in grown)
            {
                // The areas of all but the first device are ignored.
                if (!await device.WriteAsync(fence, index == 0 ? text : default))
                {
                    throw Refusal.NotLeader($"{lun.Path}: {What}: the lease was lost. The domain was not changed; try again.");
                }
            }
            // Open the store only at this point, so that it reads the updated labels.
            var opened = await lun.OpenStoreAsync(ports.WallClock, Environment.MachineName);
            if (opened is not OpenOutcome.Opened { Store: var store })
            {
                throw Refusal.Damaged($"{lun.Path}: {What}: {((OpenOutcome.Refused)opened).Reason}.");
            }
            var outcome = await store.TakeOverAsync(fence, domain.Seen.Known, ForeignTextCheck.Lost, found =>
                domain.Journal.NothingOpenAsync(domain, found, fence, draft => DeviceGrowth.Grow(draft, grown)));
            switch (outcome)
            {
                case TakeOverOutcome.TakenOver taken:
                    group = taken.Group;
                    break;
                case TakeOverOutcome.EpochNotAbove not:
                    return new Led<IReadOnlyList<ResizeDeviceReply>>.EpochNotAbove(not.EpochOnDisk);
                case TakeOverOutcome.Unknown unknown:
                    throw Refusal.Unknown($"{lun.Path}: it is not known whether the new space was added: {unknown.Reason}. "
                        + "Check with 'spm domain info'; it is safe to try again.");
                case TakeOverOutcome.NotIssued not:
                    throw Refusal.Conflict($"{lun.Path}: {What}: {not.Reason}.");
                default:
                    throw Refusal.Conflict($"{lun.Path}: {What}: {outcome}.");
            }
        }
        return new Led<IReadOnlyList<ResizeDeviceReply>>.Done(DeviceGrowth.Describe(lun, before, group));
    }
}
