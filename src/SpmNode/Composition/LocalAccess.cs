using OvirtSpm.Contracts;
using OvirtSpm.LocalPool;
using OvirtSpm.SpmNode.Linux;
using OvirtSpm.SpmNode.Linux.Btrfs;
using OvirtSpm.SpmNode.Linux.Thin;
using OvirtSpm.SpmNode.Offline;
using OvirtSpm.SpmNode.Qemu;
using OvirtSpm.SpmNode.Templates;

namespace OvirtSpm.SpmNode.Composition;

/// <summary>The ways to domains on this host's own disks.</summary>
static class LocalAccess
{
    public static OfflineLocal Open(DomainPlace.Local place) =>
        new(() => ReadAsync(place), stop => OwnAsync(place, null, stop), Ports(Environment.MachineName, LunAccess.Scratch.Value), HostHooks.Of());

    /// <summary>For what only a domain on this host's own disks can do without a node.</summary>
    /// <param name="why">A clause about a domain that hosts share, with what to do instead.</param>
    /// <exception cref="Refusal">It is one that hosts share.</exception>
    public static OfflineLocal At(string given, string why) => DomainPlace.Of(given) is DomainPlace.Local local ? Open(local)
        : throw Refusal.Unsupported($"{given} is a shared domain, which {why}.");

    /// <summary>A domain on an empty disk, which is mounted there.</summary>
    /// <param name="kept">As for <see cref="KeptVolumes"/>.</param>
    public static Task CreateBtrfsAsync(string path, string device, string kept) =>
        BtrfsDomain.CreateAsync(path, new BtrfsDomain.Options(Guid.NewGuid(), StoreSettings.Default, device, Wipe: false, kept));

    /// <summary>Without it there are no thin volumes.</summary>
    public static bool HasDeviceMapper => DeviceMapper.TryOpen() is not null;

    /// <summary>A domain in a group of its own.</summary>
    public static Task CreateThinAsync(string name, string device) => ThinDomain.CreateAsync(name, new ThinDomain.Options(Guid.NewGuid(), StoreSettings.Default, device, Wipe: false));

    /// <summary>Takes a group away with all that is in it, used or not: for one that nobody else knows.</summary>
    public static Task DiscardThinAsync(string name) => ThinDomain.DiscardAsync(name);

    /// <summary>To look, whoever owns it.</summary>
    public static async Task<ILocalStore> ReadAsync(DomainPlace.Local place) => place.Kind == LocalDomain.Btrfs ? BtrfsStore.Read(place.Path) : await ThinStore.ReadAsync(place.GroupName, TemplateServing.Servers);

    /// <summary>To change it.</summary>
    /// <param name="node">The address of the node that does; null for a command.</param>
    public static async Task<ILocalStore> OwnAsync(DomainPlace.Local place, string? node, CancellationToken stop) =>
        place.Kind == LocalDomain.Btrfs ? await BtrfsStore.OpenAsync(place.Path, node, stop) : await ThinStore.OpenAsync(place.GroupName, TemplateServing.Servers, node, stop);

    /// <summary>Removes a domain with all that is in it.</summary>
    /// <returns>What stays; null: nothing.</returns>
    public static async Task<string?> RemoveAsync(DomainPlace.Local place, bool yes, CancellationToken stop)
    {
        if (place.Kind == LocalDomain.Thin)
        {
            return await ThinDomain.RemoveAsync(place.GroupName, yes, TemplateServing.Servers, stop);
        }
        await BtrfsDomain.RemoveAsync(place.Path, yes, stop);
        return null;
    }

    /// <param name="scratch">Where the sockets for QEMU's tools are.</param>
    public static LocalPorts Ports(string host, string scratch) => new(
        host, new TemplateSources(new UnixVolumeServer(), scratch, LunAccess.OpenImage, new LocalFiles(), ThisHost.BootClock, note => Console.Error.WriteLine($"spm: {note}")), new LocalFiles(),
        disks => new QemuImager(disks, new UnixVolumeServer(), scratch, ThisHost.BootClock), ThisHost.Choice, ThisHost.BootClock)
    {
        Note = note => Console.Error.WriteLine($"spm: {note}"),
    };
}
