using System.Xml;
using System.Xml.Linq;
using OvirtSpm.Guests.Live;

namespace OvirtSpm.Guests.Definitions;

/// <summary>Lists guests, for users and for backups.</summary>
sealed class GuestInventory(LiveHost host, DefinitionStore store, GuestFolder folder)
{
    public async Task<IReadOnlyList<DefinitionReply>> ListAsync()
    {
        if (await store.ReadAllAsync(await host.Volumes.ReadAsync()) is not [_, ..] guests)
        {
            return [];
        }
        var byDisk = (await host.Node().AskAsync(new ListVolumesRequest())).ToLookup(volume => volume.Disk ?? volume.Image);
        var alive = (await host.Node().HostsAsync()).Where(one => one.State is "live" or "unknown").Select(one => one.Name).ToHashSet();
        // A host that fails cannot record that. Afterwards it is silent, or fencing or its reboot has released the disks.
        bool IsInterrupted(DefinitionReply guest) => guest.State == DefinitionReply.Running && (!alive.Contains(guest.Host ?? "")
            || guest.Disks.Any(disk => byDisk.Contains(disk) && byDisk[disk].All(volume => volume.ActiveOn is [])));
        return
        [
            .. guests.Select(guest => guest.Describe()).OrderBy(guest => guest.Name, StringComparer.Ordinal)
                .Select(guest => IsInterrupted(guest) ? guest with { State = DefinitionReply.Interrupted } : guest),
        ];
    }

    /// <summary>The UUIDs of the guests that mention one of the images, whether they are registered or known only to libvirt.</summary>
    public async Task<List<string>> OwnersAsync(IReadOnlyList<string> images)
    {
        var all = await host.Volumes.ReadAsync();
        var disks = DiskMap.Of(all);
        var ids = all.Where(volume => images.Contains($"{volume.Slot?.Image}"))
            .SelectMany(volume => new[] { volume.Name, $"{disks.AddressOf(volume)}" }).Concat(images).ToList();
        // The published files cover the guests of other domains. Reading libvirt's files saves a virsh call for each of its domains.
        string[] places = folder.HasLibvirt ? [folder.Location, "/etc/libvirt/qemu", "/run/libvirt/qemu"] : [folder.Location];
        var known = store.Seen.Select(guest => guest.Volume.Uuid).ToHashSet();
        var own = known.SetEquals(DefinitionStore.In(all).Select(volume => volume.Uuid)) ? store.Seen : await store.ReadAllAsync(all);
        return
        [
            .. places.Where(Directory.Exists).SelectMany(place => Directory.GetFiles(place, "*.xml")).Select(TryRead)
                .Concat(own.Select(guest => guest.Record?.Xml ?? ""))
                .Where(xml => ids.Exists(xml.Replace("--", "-", StringComparison.Ordinal).Contains))
                .Select(UuidIn).OfType<string>().Distinct(),
        ];
    }

    static string TryRead(string file)
    {
        try
        {
            return File.ReadAllText(file);
        }
        catch (FileNotFoundException)
        {
            // The guest has just stopped.
            return "";
        }
    }

    static string? UuidIn(string xml)
    {
        try
        {
            return XElement.Parse(xml).DescendantsAndSelf("domain").Elements("uuid").FirstOrDefault()?.Value;
        }
        catch (XmlException)
        {
            return null;
        }
    }
}
