using System.Xml.Linq;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Live;
using OvirtSpm.Guests.References;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>Writes the disk elements of libvirt's domains.</summary>
sealed class DomainEditor(LiveHost host, DomainDisks poolDisks)
{
    const string MergeAdvice = "Merge it first with 'virsh blockcommit --active --pivot --delete'.";

    public DiskMetadata Metadata { get; } = new(host, poolDisks);

    /// <param name="attach">Attaches the element's disk for the running guest, and calls back to plug it in.</param>
    /// <param name="adopt">Takes over a disk that the running guest already has, as after a block copy.</param>
    public async Task<PlugDiskReply> PlugAsync(
        PlugDiskRequest request, Func<DomainXml, PoolDisk, Func<Task>, Task> attach, Func<Guid, string?, VolumeInfo, Task> adopt)
    {
        var all = await host.Volumes.ReadAsync();
        var onlyReads = request.ReadOnly || request.Cdrom;
        var top = GuestDisk.Usable(VolumeLookup.FindDisk(request.Disk ?? "", all, onlyReads), onlyReads, all);
        var live = await host.Libvirt.CurrentAsync(request.Domain ?? "");
        var stored = await host.Libvirt.StoredAsync(live.Uuid);
        var map = DiskMap.Of(all);
        DomainDisk? Same(DomainXml? domain) =>
            domain is null ? null : poolDisks.Of(domain).FirstOrDefault(disk => disk.TopIn(map)?.Uuid == top.Uuid)?.Xml;
        DomainDisk? Drive(DomainXml? domain) => Same(domain)
            ?? domain?.Disks.FirstOrDefault(disk => !domain.IsRunning && MovedDisk.IsNamedBy(disk, top, map))
            ?? domain?.Disks.FirstOrDefault(disk => !domain.IsRunning && PathReference.BehindAnySockets(disk) is { } sockets
                && DiskResolver.Resolve(sockets, map).Volume == top)
            ?? domain?.Disks.FirstOrDefault(disk => request.Cdrom && disk.IsCdrom);

        if (Same(stored) is { } same && poolDisks.Of(stored!).Any(disk => disk.Xml == same && disk.Above > 0))
        {
            throw Refusal.Conflict($"{same.Target} has an external snapshot, whose data would be lost. {MergeAdvice}");
        }
        var (defined, plugged) = (Drive(stored), Drive(live));
        RefuseOtherKind(request, live.Name, defined ?? plugged, isTransient: stored is null);
        var fresh = Element(top, all, onlyReads, null);
        var known = (defined ?? plugged)?.Element.Element("target");
        fresh.Element("target")!.ReplaceWith(known ?? FreeTarget(request.Cdrom, live, stored));
        fresh.SetAttributeValue("device", request.Cdrom ? "cdrom" : "disk");
        // A CD-ROM drive cannot be hot-plugged on IDE or SATA, and a drive keeps its access mode until the next start.
        var isCdrom = request.Cdrom || defined is { IsCdrom: true };
        var isLive = live.IsRunning && (plugged is null ? !isCdrom : plugged.ReadOnly == onlyReads);
        if (isLive && Same(live) is null)
        {
            var element = plugged is null ? fresh : Renewed(plugged, fresh);
            await attach(live, poolDisks.Of(live with { Disks = [new DomainDisk(element)] })[0], () =>
                plugged is null ? host.Libvirt.AttachAsync(live.Uuid, DomainPart.Running, element)
                : host.Libvirt.UpdateAsync(live.Uuid, DomainPart.Running, element));
        }
        else if (isLive && !live.HasOwnMonitor)
        {
            await adopt(live.Uuid, live.Name, top);
        }
        if (stored is not null)
        {
            await (defined is not null ? StoreAsync(stored, Renewed(defined, fresh))
                : host.Libvirt.AttachAsync(live.Uuid, DomainPart.Stored, fresh));
        }
        var target = new DomainDisk(fresh).Target;
        if (host.Volumes.Present(top).IsSocket)
        {
            await Metadata.RecordAsync(live.Uuid, attached: target);
        }
        return new PlugDiskReply(live.Name, target, isLive);
    }

    /// <param name="follow">Called after each change of the domain.</param>
    /// <param name="release">Called once the disk has left the running domain.</param>
    /// <exception cref="Refusal">The running guest has not released the disk.</exception>
    public async Task<PlugDiskReply> UnplugAsync(UnplugDiskRequest request, Func<PlugDiskReply, Task> follow, Func<Task> release)
    {
        var (all, reference) = (await host.Volumes.ReadAsync(), (request.Disk ?? "").Trim());
        var live = await host.Libvirt.CurrentAsync(request.Domain ?? "");
        var stored = await host.Libvirt.StoredAsync(live.Uuid);
        var isTarget = live.Disks.Concat(stored?.Disks ?? []).Any(disk => disk.Target == reference)
            && all.All(one => one.Alias != reference);
        var top = isTarget ? null : VolumeLookup.FindDisk(reference, all);
        PoolDisk? In(DomainXml? domain) => domain is null ? null : poolDisks.Of(domain)
            .FirstOrDefault(disk => top is null ? disk.Xml.Target == reference : disk.TopIn(DiskMap.Of(all))?.Uuid == top.Uuid);

        var found = In(live) ?? In(stored) ?? throw Refusal.NotFound(
            $"domain '{live.Name}' has no disk '{reference}' of this pool. 'virsh domblklist' shows its disks.");
        if (found.Above > 0 || await host.Libvirt.HasManagedSaveAsync(live.Uuid))
        {
            throw Refusal.Conflict(found.Above > 0 ? $"{found.Xml.Target} has an external snapshot. {MergeAdvice}"
                : $"domain '{live.Name}' is saved, and needs the disk to resume. Start it first.");
        }
        await (In(stored) is { } defined ? host.Libvirt.DetachAsync(live.Uuid, DomainPart.Stored, defined.Xml) : Task.CompletedTask);
        var removed = new PlugDiskReply(live.Name, found.Xml.Target, Live: false);
        await (stored is null ? Task.CompletedTask : follow(removed));
        if (live.IsRunning && In(live) is { } plugged)
        {
            await host.Libvirt.DetachAsync(live.Uuid, DomainPart.Running, plugged.Xml);
            // libvirt reports success after 5 s, whether or not the guest has reacted.
            if (In(await host.Libvirt.CurrentAsync($"{live.Uuid}")) is not null)
            {
                throw Refusal.Conflict($"the guest has not released {plugged.Xml.Target} yet. The disk was removed from its definition, "
                    + "and is detached when the guest releases it or stops.");
            }
            await release();
        }
        await (stored is null ? follow(removed) : Task.CompletedTask);
        if (!poolDisks.IsLinked(found))
        {
            await Metadata.RecordAsync(live.Uuid);
        }
        return removed;
    }

    /// <summary>
    /// Restores the disks' permanent paths in the stored definition, where libvirt writes volume paths after a snapshot or commit.
    /// </summary>
    public async Task RestoreAsync(Guid domain)
    {
        if (await host.Libvirt.StoredAsync(domain) is not { } stored)
        {
            // A transient domain no longer exists if its guest has stopped during the task.
            await Metadata.RecordAsync(domain).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return;
        }
        var all = await host.Volumes.ReadAsync();
        foreach (var disk in poolDisks.Of(stored).Where(disk => poolDisks.IsLinked(disk) && disk is { Above: 0, Xml.ReadOnly: false }))
        {
            if ((disk.Names is not [(_, true)] || disk.Xml.IsTerminated) && disk.TopIn(DiskMap.Of(all)) is { } top)
            {
                await StoreAsync(stored, Current(disk, top, all));
            }
        }
        // libvirt also rewrites a disk that is writable now, but read-only from the next start on.
        var readOnly = poolDisks.Of(stored).Where(disk => disk is { Above: 0, Xml: { ReadOnly: true, IsCdrom: false } }).ToList();
        var written = readOnly is [] ? [] : poolDisks.Of(await host.Libvirt.CurrentAsync($"{domain}")).Where(one => !one.Xml.ReadOnly);
        foreach (var disk in readOnly)
        {
            if (disk.TopIn(DiskMap.Of(all)) is { } top && written.Any(one => one.TopIn(DiskMap.Of(all)) == top))
            {
                await StoreAsync(stored, Relinked(disk.Xml, top, all));
            }
        }
        if (!poolDisks.Of(stored).All(poolDisks.IsLinked))
        {
            await Metadata.RecordAsync(domain);
        }
    }

    /// <summary>Gives an element the permanent path of this volume, with the same options.</summary>
    public XElement Relinked(DomainDisk disk, VolumeInfo top, IReadOnlyList<VolumeInfo> all) =>
        Renewed(disk, Element(top, all, disk.ReadOnly, name: null), keepsOptions: true);

    /// <summary>A writable disk's element for its present chain, with the same options and the same data path.</summary>
    public XElement Current(PoolDisk disk, VolumeInfo top, IReadOnlyList<VolumeInfo> all)
    {
        var name = disk.Layers.Zip(disk.Names).Where(layer => layer.Second is (_, true)).Select(layer => layer.First.Path).FirstOrDefault();
        var fresh = poolDisks.IsLinked(disk) || disk.Layers.First().Type != "network"
            ? Element(top, all, readOnly: false, Path.GetFileName(name))
            : LibvirtDisk.Element([.. SnapshotList.ChainOf(top, all).Select(poolDisks.SocketOf)]);
        return Renewed(disk.Xml, fresh, keepsOptions: true);
    }

    /// <summary>A registered guest's disk element for this host. It keeps the options that the hook accepts.</summary>
    public XElement Render(DomainDisk disk, VolumeInfo top, IReadOnlyList<VolumeInfo> all)
    {
        var layer = host.Volumes.PresentNext(top) with { ReadOnly = disk.ReadOnly };
        var isAccepted = disk.Driver("name") is not null && (disk.BypassesCache || !layer.IsDevice) && disk.Driver("cache") != "unsafe"
            && (disk.ReadOnly || layer.IsRaw || disk.Driver("error_policy") is not ("report" or "ignore"));
        return Renewed(disk, Element(top, all, layer, null), keepsOptions: isAccepted);
    }

    /// <summary>Replaces the elements that name a disk by its path in another storage domain.</summary>
    public async Task RelinkAsync(VolumeInfo top, IReadOnlyList<VolumeInfo> all)
    {
        var disks = DiskMap.Of(all);
        IEnumerable<DomainDisk> Following(DomainXml domain) => domain.Disks.Where(disk => MovedDisk.IsFollowedBy(disk, top, disks));

        // Scan libvirt's files to select the candidates, because a virsh call for each of hundreds of domains would take too long.
        var folder = LibvirtFiles.DefinitionFolder(host.Libvirt.Root);
        foreach (var domain in LibvirtFiles.In(folder, "*.xml").Where(domain => Following(domain).Any()))
        {
            if (await host.Libvirt.StoredAsync(domain.Uuid) is not { } stored)
            {
                continue;
            }
            foreach (var disk in Following(stored))
            {
                // A registered guest gets the element that its next start would give it, so that the change is not taken for an edit.
                var isRegistered = Guests.Definitions.PortableXml.RevisionOf(stored) is not null;
                await StoreAsync(stored, isRegistered ? Render(disk, top, all) : Renewed(disk, Element(top, all, disk.ReadOnly, null)));
            }
            if (host.Volumes.Present(top).IsSocket)
            {
                await Metadata.RecordAsync(stored.Uuid);
            }
        }
    }

    /// <summary>Gives disks of a domain's definition new sources, in one step.</summary>
    /// <param name="tops">The new top volumes, by target device name.</param>
    public async Task RedefineAsync(Guid domain, IReadOnlyDictionary<string, VolumeInfo> tops, IReadOnlyList<VolumeInfo> all)
    {
        var stored = await host.Libvirt.DefinitionAsync($"{domain}");
        foreach (var disk in stored.Disks.Where(disk => tops.ContainsKey(disk.Target)))
        {
            // The running guest may be on a socket only because of its cache mode, which the definition corrects.
            var top = tops[disk.Target];
            var element = Renewed(disk, Element(top, all, host.Volumes.PresentNext(top), null));
            DriveEntry.ReplaceDrive(stored, disk, element, DiskMap.Of(all).AddressOf(top));
        }
        await host.Libvirt.DefineAsync(stored);
    }

    /// <summary>An existing drive keeps its device type. Only a disk in a stored definition can change its access mode.</summary>
    static void RefuseOtherKind(PlugDiskRequest request, string domain, DomainDisk? drive, bool isTransient)
    {
        if (drive is null)
        {
            return;
        }
        var changesMode = drive.ReadOnly != (request.ReadOnly || request.Cdrom);
        if (request.Cdrom && !drive.IsCdrom || changesMode && (drive.IsCdrom || isTransient))
        {
            var (mode, kind) = (drive.ReadOnly ? "read-only" : "writable", drive.IsCdrom ? "CD-ROM" : "disk");
            throw Refusal.Conflict($"domain '{domain}' has it as the {mode} {kind} {drive.Target}. To change that, first run "
                + $"'spm guest detach {Shell.Word(domain)} {Shell.Word(drive.Target)}'.");
        }
    }

    public Task StoreAsync(DomainXml stored, XElement disk) => host.Libvirt.UpdateAsync(stored.Uuid, DomainPart.Stored, disk);

    /// <summary>The old element with the new one's source, so that the guest sees the same device.</summary>
    static XElement Renewed(DomainDisk old, XElement fresh, bool keepsOptions = false)
    {
        var element = new XElement(old.Element);
        element.SetAttributeValue("type", fresh.Attribute("type")!.Value);
        element.Elements().Where(child => child.Name.LocalName is "source" or "backingStore" or "shareable" or "readonly").Remove();
        element.Add(fresh.Elements().Where(child => child.Name.LocalName is "source" or "backingStore" or "readonly"));
        element.Element("source")!.Add(old.Element.Descendants("seclabel").DistinctBy(label => (string?)label.Attribute("model")));
        element.Element("source")!.Add(RegisteredSource.ContentOptionsOf(old));
        if ((string?)old.Element.Attribute("type") == (string?)fresh.Attribute("type"))
        {
            element.Element("source")!.Add(old.Element.Elements("source").Attributes("startupPolicy"));
        }
        if (element.Element("driver") is not { } driver)
        {
            element.Add(driver = new XElement("driver"));
        }
        // Native AIO suits devices only, so it does not follow a disk to a file or a socket.
        if (!IsLiveDrive(old) && (string?)old.Element.Attribute("type") == "block" && (string?)fresh.Attribute("type") != "block")
        {
            driver.Attributes("io").Where(io => io.Value == "native").Remove();
        }
        // libvirt refuses a change of medium that also changes the drive's options.
        foreach (var option in fresh.Element("driver")!.Attributes().Where(option =>
            option.Name == "type" || !keepsOptions && !IsLiveDrive(old)))
        {
            driver.SetAttributeValue(option.Name, option.Name == "io" ? old.Driver("io") ?? option.Value : option.Value);
        }
        // libvirt refuses a metadata cache for a raw image.
        var cache = keepsOptions || IsLiveDrive(old) ? null : fresh.Element("driver")!.Element("metadata_cache");
        driver.Elements("metadata_cache").Where(_ => cache is not null || (string?)driver.Attribute("type") != "qcow2").Remove();
        driver.Add(cache);
        return element;
    }

    static bool IsLiveDrive(DomainDisk disk) => disk.IsCdrom && disk.Element.Parent?.Parent?.Attribute("id") is not null;

    static XElement FreeTarget(bool isCdrom, DomainXml live, DomainXml? stored)
    {
        var (prefix, bus) = !isCdrom ? ("vd", "virtio")
            : live.Machine.Contains("q35", StringComparison.Ordinal) ? ("sd", "sata")
            : live.Machine.StartsWith("pc", StringComparison.Ordinal) ? ("hd", "ide") : ("sd", "scsi");
        var letters = Enumerable.Range('a', 26).Select(letter => $"{(char)letter}").ToList();
        var name = letters.Prepend("").SelectMany(first => letters.Select(last => prefix + first + last))
            .Except(live.Disks.Concat(stored?.Disks ?? []).Select(disk => disk.Target)).First();
        return new XElement("target", new XAttribute("dev", name), new XAttribute("bus", bus));
    }

    XElement Element(VolumeInfo top, IReadOnlyList<VolumeInfo> all, bool readOnly, string? name) =>
        Element(top, all, host.Volumes.Present(top) with { ReadOnly = readOnly }, name);

    XElement Element(VolumeInfo top, IReadOnlyList<VolumeInfo> all, DiskLayer layer, string? name)
    {
        if (layer.IsSocket)
        {
            // Spell out the chain, because libvirt cannot resolve backing file names relative to an NBD socket.
            var chain = LibvirtDisk.Element([layer, .. SnapshotList.ChainOf(top, all).Skip(1).Select(host.Volumes.Present)]);
            if (layer.ReadOnly)
            {
                SourceLabel.SetExportName(chain, top, DiskMap.Of(all));
            }
            return chain;
        }
        host.Links.Offer(name ??= DiskPaths.LinkName(DiskMap.Of(all).AddressOf(top), top));
        var element = LibvirtDisk.Element([layer with { Path = host.Links.PathOf(name) }]);
        element.Element("backingStore")!.Remove();
        return element;
    }
}
