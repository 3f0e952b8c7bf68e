using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Node.LeaseService;
using OvirtSpm.Node.Offline;
using OvirtSpm.Node.Startup;
using OvirtSpm.VolumeOps.Hooks;
using OvirtSpm.VolumeOps.Images;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.Node.Kinds;

/// <summary>A domain that several hosts share: it has leases and an SPM.</summary>
abstract class SharedPlace : DomainPlace
{
    /// <summary>Opens the leases and records. The result owns the storage.</summary>
    public abstract Task<IControlArea> OpenControlAreaAsync(bool readOnly);

    public sealed override IStoragePool OpenOffline(bool wait) => new HookedCommands(OpenPool(wait), Hooks());

    public sealed override IFileTransfer OpenTransfer(bool wait) =>
        Hooks() is { Exist: true } hooks ? new HookedTransfer(OpenFiles(wait), hooks, OpenReader()) : OpenFiles(wait);

    public sealed override async Task<IDomainRuntime> AttachAsync(NodeServices node, CancellationToken stop)
    {
        var (area, parts) = await OpenForNodeAsync(node);
        try
        {
            return await SharedRuntime.CreateAsync(area, parts, node);
        }
        catch
        {
            area.Dispose();
            throw;
        }
    }

    /// <summary>G2: reads whether a mark's operation has a commit decision, without a lease.</summary>
    protected async Task<bool> IsDecidedAsync(LiveMark mark)
    {
        using var area = await OpenControlAreaAsync(readOnly: true);
        return mark.Host > 0 && await new DecisionStore(area).HasAsync(mark.Host, mark.Operation);
    }

    /// <summary>Moves a volume to another domain, as the SPM of both.</summary>
    public async Task<VolumeReply> MoveAsync(SharedPlace to, string volume, bool wait, IProgress<double> progress, CancellationToken stop)
    {
        await using var here = OpenReader();
        await using var there = to.OpenReader();
        return await Hooks().MoveAsync(HookVerb.Departure, volume, null, here, () =>
            to.Hooks().MoveAsync(HookVerb.Move, volume, null, there, MoveAsync, stop), stop);

        async Task<VolumeReply> MoveAsync()
        {
            using var source = OpenMoveEnd();
            using var target = to.OpenMoveEnd();
            return await OfflineMove.RunAsync(source, target, CommandPorts.Offline(), volume, wait, progress, stop);
        }
    }

    /// <remarks>Volumes may stay active: guests do not depend on the timeouts, only nodes do.</remarks>
    public sealed override async Task SetTimeoutsAsync(int? ioSeconds, int? watchdogSeconds, bool wait, CancellationToken stop)
    {
        const string What = "the timeouts were not changed";
        if (!PoolTags.AreValidTimeouts(ioSeconds, watchdogSeconds))
        {
            throw Refusal.Invalid($"{What}: the I/O timeout must be 1 to 255 s, and the watchdog timeout 0 to 3600 s.");
        }
        using var area = await OpenControlAreaAsync(readOnly: true);
        var hosts = new HostUse(area, area.Uuid, ThisHost.BootClock);
        await hosts.RefuseWhenUsedAsync(What, wait, stop);
        using var domain = OpenMoveEnd();
        await using var spm = await domain.OpenAsync(CommandPorts.Offline(), wait, stop);
        await hosts.RefuseNewcomersAsync(What, spm.HostId);
        await spm.Pool.SetTimeoutsAsync(now => now with
        {
            IoTimeoutSeconds = ioSeconds ?? now.IoTimeoutSeconds, WatchdogTimeoutSeconds = watchdogSeconds ?? now.WatchdogTimeoutSeconds,
        });
    }

    /// <summary>Runs an action under an offline host id, without the SPM lease.</summary>
    public async Task<T> AsOfflineHostAsync<T>(Func<IControlArea, Membership, Task<T>> act, CancellationToken stop)
    {
        using var area = await OpenControlAreaAsync(readOnly: false);
        return await OfflineHost.RunAsync(area, CommandPorts.Offline(), act, stop);
    }

    /// <summary>Acquires a named lease without a node.</summary>
    public async Task<OfflineLease> TakeLeaseAsync(
        string name, TimeSpan wait, Action<string> report, CancellationToken stop, bool onlyFromTheDead = false) =>
        await OrCloseAsync(await OpenControlAreaAsync(readOnly: false), area =>
            OfflineLease.TakeAsync(area, CommandPorts.Offline() with { Report = report }, name, wait, stop, onlyFromTheDead));

    /// <summary>Passes ownership of <paramref name="owned"/> to <paramref name="open"/>, and disposes it if that call fails.</summary>
    protected static async Task<T> OrCloseAsync<TOwned, T>(TOwned owned, Func<TOwned, Task<T>> open) where TOwned : IDisposable
    {
        try
        {
            return await open(owned);
        }
        catch
        {
            owned.Dispose();
            throw;
        }
    }

    protected async Task CheckReturnAsync(Release release) =>
        OvirtReturn.Check(await ReadOvirtAsync(), release.Force, CommandPorts.Offline().Report);

    protected virtual PoolHooks Hooks() => new(ThisHost.Hooks(), null);

    /// <summary>As <see cref="OpenOffline"/>, without hooks.</summary>
    protected abstract IStoragePool OpenPool(bool wait);

    /// <summary>As <see cref="OpenTransfer"/>, without hooks.</summary>
    protected abstract IFileTransfer OpenFiles(bool wait);

    protected abstract MoveEnd OpenMoveEnd();

    protected abstract Task<(IControlArea Area, Func<NodeParts, KindParts> Parts)> OpenForNodeAsync(NodeServices node);
}
