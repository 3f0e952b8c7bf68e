using OvirtSpm.Guests.Requests;
using OvirtSpm.Guests.Saves;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>The loop that offers libvirt a permanent path for each disk, and keeps the sources in its domains current.</summary>
sealed class PathUpkeep(
    AttachmentService disks, DomainDisks poolDisks, DiskElements elements, DiskMetadata metadata, SavedGuests saved,
    GuestDefinitions definitions)
{
    static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    readonly LiveHost host = disks.Host;
    readonly FormerSources formerSources = new(disks.Host, poolDisks, elements, definitions);
    bool hasConvertedSaves;

    public Task RunAsync(CancellationToken stop) => disks.EveryAsync("paths of disks", Interval, RunRoundAsync, stop);

    /// <summary>Creates a path for every disk of the pool, and removes those of deleted disks.</summary>
    public async Task PublishAsync()
    {
        var all = await host.Volumes.ReadAsync();
        var map = DiskMap.Of(all);
        host.Links.Create();
        host.Links.Inspect();
        foreach (var top in map.Tops.Where(top => NeedsPath(top, map)))
        {
            var name = DiskPaths.LinkName(map.AddressOf(top), top);
            if (!host.Links.IsForeign(host.Links.PathOf(name)))
            {
                host.Links.Offer(name);
            }
        }
        var known = all.SelectMany(volume => new[] { volume.Uuid, volume.Slot?.Image ?? default, map.AddressOf(volume) }).ToHashSet();
        host.Links.Prune((_, id, isLink) => isLink || known.Contains(id));
    }

    async Task RunRoundAsync()
    {
        if (File.Exists(host.Libvirt.Root + DomainDisks.PoolDefinition))
        {
            await PublishAsync();
        }
        else
        {
            host.Links.Inspect();
        }
        if (!hasConvertedSaves)
        {
            await new FormerSaves(host, poolDisks, saved).ConvertAllAsync();
            hasConvertedSaves = true;
        }
        if (host.Libvirt.CanReadFiles)
        {
            var defined = new DomainScan(LibvirtFiles.DefinitionFolder(host.Libvirt.Root));
            try
            {
                await formerSources.ReplaceAsync(defined);
            }
            finally
            {
                await metadata.RecordAllAsync(defined, new DomainScan(LibvirtFiles.RunningFolder(host.Libvirt.Root)));
            }
        }
    }

    bool NeedsPath(VolumeInfo top, DiskMap map) =>
        top.IsUsable && map.PartOf(top) != DiskPart.GuestRecord && !host.Volumes.Present(top).IsSocket;
}
