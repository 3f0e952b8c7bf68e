using System.Xml.Linq;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>The node's part of <c>spm guest import</c>. A switch is one request, so that it completes even if its client is gone.</summary>
sealed class DiskImports(AttachmentService disks, DiskElements elements, GuestAttachments attachments)
{
    readonly LiveHost host = disks.Host;

    public async Task RunAsync(ImportDisksRequest request)
    {
        disks.RefuseUnready(needsHostId: true);
        if (request.Step == "wait")
        {
            return;
        }
        var all = await host.Volumes.ReadAsync();
        var domain = await host.Libvirt.CurrentAsync(request.Domain ?? "");
        var tops = (request.Volumes ?? throw Refusal.Invalid("'volumes' is missing.")).ToDictionary(
            one => one.Key, one => GuestDisk.Usable(VolumeLookup.FindDisk(one.Value ?? "", all), readOnly: false, all));
        var pairs = domain.Disks.Where(disk => disk.Layers.Count > 0 && tops.ContainsKey(disk.Target))
            .Select(disk => (Disk: disk, Top: tops[disk.Target])).ToList();
        if (pairs.Count != tops.Count || domain.IsRunning == (request.Step == "define"))
        {
            throw Changed(domain);
        }
        await (request.Step switch
        {
            "mirror" => MirrorAsync(domain, pairs, all),
            "pivot" => PivotAsync(domain, pairs, all),
            "define" => DefineAsync(domain, tops, all),
            _ => throw Refusal.Invalid("'step' must be 'mirror', 'pivot', 'define' or 'wait'."),
        });
    }

    static Refusal Changed(DomainXml domain) =>
        Refusal.Conflict($"domain '{domain.Name}' was started, stopped or changed during the import. Repeat the command.");

    async Task MirrorAsync(DomainXml domain, List<(DomainDisk Disk, VolumeInfo Top)> pairs, IReadOnlyList<VolumeInfo> all)
    {
        using var grants = new SocketGrants(domain.Uuid);
        foreach (var (disk, top) in pairs)
        {
            // A running disk keeps its cache mode, and the page cache would hide from QEMU that a mapped volume is full.
            var route = disk.BypassesCache ? DataRoute.Managed : DataRoute.Socket;
            var id = DiskMap.Of(all).AddressOf(top);
            var link = DiskPaths.LinkName(id, top);
            await disks.AttachAsync(new AttachOrder(id, "", ReadOnly: false, Incoming: false) { Route = route, Link = (link, 0) }, [top]);
            var layer = host.Volumes.Present(top);
            if (layer.IsSocket)
            {
                host.QemuAccess.Admit(layer);
                grants.Add(layer);
            }
            var copy = LibvirtDisk.Target(layer.IsSocket ? layer : layer with { Path = host.Links.PathOf(link) });
            await host.Libvirt.MirrorAsync(domain.Uuid, disk.Target, copy);
        }
    }

    /// <remarks>libvirt updates the definition at each pivot, so a crash in between leaves the guest with current disks.</remarks>
    async Task PivotAsync(DomainXml domain, List<(DomainDisk Disk, VolumeInfo Top)> pairs, IReadOnlyList<VolumeInfo> all)
    {
        var pending = pairs.FindAll(pair => host.VolumeAt(pair.Disk.Layers[0].Path) != pair.Top.Uuid);
        if (!pending.TrueForAll(pair => pair.Disk.IsMirrorReady && host.VolumeAt(pair.Disk.Mirror!.Path) == pair.Top.Uuid))
        {
            throw Changed(domain);
        }
        foreach (var (disk, _) in pending)
        {
            await host.Libvirt.PivotAsync(domain.Uuid, disk.Target);
        }
        await RedefineAsync(domain.Uuid, pairs.ToDictionary(pair => pair.Disk.Target, pair => pair.Top), all);
        foreach (var (_, top) in pairs)
        {
            await attachments.AdoptAsync(domain.Uuid, domain.Name, top);
        }
    }

    async Task DefineAsync(DomainXml domain, Dictionary<string, VolumeInfo> tops, IReadOnlyList<VolumeInfo> all)
    {
        var before = await host.Libvirt.DefinitionAsync($"{domain.Uuid}");
        await RedefineAsync(domain.Uuid, tops, all);
        // A guest that started just before the new definition is writing to the old files.
        if (await host.Libvirt.CurrentAsync($"{domain.Uuid}") is { IsRunning: true } started
            && started.Disks.Any(disk => tops.ContainsKey(disk.Target) && host.VolumeAt(disk.Layers[0].Path) is null))
        {
            await host.Libvirt.DefineAsync(before);
            throw Changed(domain);
        }
    }

    /// <summary>Gives disks of a domain's definition new sources, in one step.</summary>
    /// <param name="tops">The new top volumes, by target device name.</param>
    async Task RedefineAsync(Guid domain, Dictionary<string, VolumeInfo> tops, IReadOnlyList<VolumeInfo> all)
    {
        var stored = await host.Libvirt.DefinitionAsync($"{domain}");
        foreach (var disk in stored.Disks.Where(disk => tops.ContainsKey(disk.Target)))
        {
            // The running guest may be on a socket only because of its cache mode, which the definition corrects.
            var top = tops[disk.Target];
            var element = DiskElements.Renewed(disk, elements.Element(top, all, host.Volumes.PresentNext(top)));
            // QEMU could open the old file without libvirt's help, but not the pool's.
            element.Descendants("seclabel").Where(label => (string?)label.Attribute("relabel") == "no").Remove();
            DriveEntry.ReplaceDrive(stored, disk, element, DiskMap.Of(all).AddressOf(top));
        }
        await host.Libvirt.DefineAsync(stored);
    }
}
