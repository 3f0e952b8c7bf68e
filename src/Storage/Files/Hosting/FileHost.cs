using Microsoft.Extensions.Logging;
using OvirtSpm.DataPath;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Live;
using OvirtSpm.Guests.Watches;
using OvirtSpm.Node.Hosting;

namespace OvirtSpm.Storage.Files.Hosting;

/// <summary>One host's use of a file domain. Guests open the files directly, so their I/O does not depend on this process.</summary>
/// <param name="imager">Creates the image tool for a term's files.</param>
sealed class FileHost(
    FileDomain domain, Membership membership, VolumeUses uses, FileActivator activator, GuestService guests, Func<IExtentSpace, IVolumeImager> imager,
    FileTakeover takeover, TimeProvider clock, IChoice choice, PoolCounters counters, ILogger log) : IHostedPool
{
    public PoolCounters Counters => counters;

    public ILiveVolumes Layers => new FileLayers(domain, activator, this);

    public RequestHandlers Reading => field ??= ShareReader.HandlersOf(
        async () => await FileStorage.OpenAsync(domain.Share) with { Cache = domain.Storage.Cache },
        () => Task.FromResult(domain), new EventView(new EventArea(domain)));

    public IReadOnlyList<ActiveVolumeReply> Active => [.. activator.Active.Select(there => new ActiveVolumeReply(
        $"{there.Volume}", there.ReadOnly, activator.PathOf(there.File), there.File.Info.AllocatedBytes, MaxBytes(there), 0, 0,
        there.IsExclusive))];

    public IEnumerable<WarningReply> Warnings => [];

    public Task<TermStart> BeginAsync(PoolFence fence) => takeover.BeginAsync(fence);

    public Task<string?> RehearseAsync() => takeover.RehearseAsync();

    public void Begun() => takeover.Begun();

    public ILeadingPool PoolOf(ITerm term)
    {
        var space = FileSpace.Of((FileTerm)term);
        return new FileStoragePool((FileTerm)term, space, uses, membership, imager(space), choice, clock, log);
    }

    public Task RestoreAsync() => activator.FollowAsync();

    /// <summary>R11: forgets the volumes whose entries were removed. Their guests keep the files open, protected by their locks.</summary>
    public async Task<bool> DropUnmarkedAsync()
    {
        try
        {
            await activator.FollowAsync();
            return true;
        }
        catch (IOException failed)
        {
            log.Warn($"cannot determine which volumes are active on this host: {failed.Message}");
            return false;
        }
    }

    public Task<IReadOnlyList<string>> AdoptAsync(ulong generation) => activator.FollowAsync();

    public async Task TendAsync(ulong generation)
    {
        await activator.FollowAsync();
        await activator.MeasureAsync();
    }

    public Task CloseAsync() => Task.CompletedTask;

    public Task AbandonAsync() => Task.CompletedTask;

    public Task HangUpAsync() => Task.CompletedTask;

    public Task<string?> DetectMoveAsync() => domain.DetectMoveAsync();

    public async Task<ActivateVolumeReply> ActivateAsync(string reference, bool readOnly, bool exclusive) =>
        Describe(await activator.ActivateAsync(reference, readOnly, exclusive), readOnly);

    public DiskLayer Layer(ActiveFile there, bool readOnly) =>
        new(there.Volume, activator.PathOf(there.File), IsDevice: false, there.File.Info.Slot!.Format == VolumeFormat.Raw, readOnly)
            { IsFile = true, CapacityBytes = there.File.Info.Slot.CapacityBytes };

    /// <param name="readOnly">Whether the guest opens the top layer read-only.</param>
    public ActivateVolumeReply Describe(IReadOnlyList<ActiveFile> chain, bool readOnly)
    {
        DiskLayer[] disk = [.. chain.Select((there, depth) => Layer(there, depth > 0 || readOnly))];
        var (leaf, options) = (chain[0], QemuDisk.BlockDevices(disk));
        var path = disk[0].Path.Replace(",", ",,", StringComparison.Ordinal);
        return new ActivateVolumeReply(
            $"{leaf.Volume}", disk[0].Path, leaf.ReadOnly, leaf.File.Info.AllocatedBytes, MaxBytes(leaf),
            $"driver=file,node-name={ActiveVolume.NodeName("spm", leaf.Volume)},filename={path},cache.direct=on,locking=on{(leaf.ReadOnly ? ",read-only=on" : "")}",
            chain.Count == 1 ? [] : options, leaf.IsExclusive, new DiskReply(QemuDisk.NodeOf(disk), options, QemuDisk.Arguments(disk), LibvirtDisk.Xml(disk)));
    }

    public async Task<VolumeReply> DeactivateAsync(string reference, bool force)
    {
        var volume = (await FileView.OfAsync(await domain.Storage.RecentAsync())).Find(reference);
        if (activator.Find(volume.Uuid) is null)
        {
            var others = (await uses.AllAsync()).Where(user => user.Volume == volume.Uuid && user.Use != VolumeUse.Work && user.HostId != membership.Identity.HostId).ToList();
            if (others.Count > 0)
            {
                throw await NotHere.RefusalAsync(membership, volume, others.Select(user => user.HostId));
            }
        }
        await activator.DeactivateAsync(volume.Uuid, force, () => guests.NamesWith(volume.Uuid) is { Count: > 0 } names ? string.Join(", ", names.Select(name => $"guest '{name}'")) : "a program that has its file open");
        return await Reading.AnswerAsync(new GetVolumeRequest(volume.Name), null, CancellationToken.None);
    }

    /// <summary>Always false: files grow on demand, so no extend needs to run on the host that has the volume active.</summary>
    public Task<bool> IsActiveHereAsync(string reference) => Task.FromResult(false);

    public Task<ExtendVolumeReply> ExtendHereAsync(string reference, long sizeBytes) => throw Refusal.Conflict(
        $"volume {reference} grows automatically.");

    static long MaxBytes(ActiveFile there) =>
        there.File.Info.Slot is { } slot ? FileSpaceRules.MaxBytes(slot) : there.File.Info.AllocatedBytes;
}
