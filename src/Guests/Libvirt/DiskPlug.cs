using System.Xml.Linq;
using OvirtSpm.Guests.Requests;

namespace OvirtSpm.Guests.Libvirt;

/// <summary><c>spm guest attach</c>: gives a disk to a running guest and to its definition, or corrects the drive that has it.</summary>
sealed class DiskPlug(
    AttachmentService disks, ManagedDisks managed, DomainDisks poolDisks, DiskElements elements, DiskMetadata metadata,
    GuestAttachments attachments, GuestDefinitions definitions)
{
    readonly LiveHost host = disks.Host;

    public async Task<PlugDiskReply> RunAsync(PlugDiskRequest request)
    {
        var all = await host.Volumes.ReadAsync();
        var map = DiskMap.Of(all);
        var readOnly = request.ReadOnly || request.Cdrom;
        var top = GuestDisk.Usable(VolumeLookup.FindDisk(request.Disk ?? "", all, readOnly), readOnly, all);
        var live = await host.Libvirt.CurrentAsync(request.Domain ?? "");
        var stored = await host.Libvirt.StoredAsync(live.Uuid);
        if (stored is not null && poolDisks.Find(stored, top, map) is { Above: > 0 } covered)
        {
            throw Refusal.Conflict(
                $"{covered.Xml.Target} has an external snapshot, whose data would be lost. {DomainDisks.MergeAdvice(live, covered)}");
        }
        var drivesBefore = DrivesOf(stored);
        var drive = DriveChoice.For(request, live, stored, top, map, poolDisks);
        var fresh = elements.Element(top, all, readOnly);
        fresh.Element("target")!.ReplaceWith(new XElement(drive.Target));
        fresh.SetAttributeValue("device", request.Cdrom ? "cdrom" : "disk");
        var warnings = WarningsOf(request, drive, live, map);

        var obstacle = live.IsRunning ? await TryPlugAsync(live, drive, fresh, top, map) : null;
        if (obstacle is not null && stored is null)
        {
            throw Refusal.Conflict($"domain '{live.Name}' is transient, and cannot get {drive.Name} while it runs: {obstacle}.");
        }
        if (obstacle is not null)
        {
            warnings.Add($"domain '{live.Name}' cannot get {drive.Name} while it runs: {obstacle}. Shut it down and start it again");
        }
        if (!live.IsRunning && !drive.HasDisk && await host.Libvirt.HasManagedSaveAsync(live.Uuid))
        {
            warnings.Add($"domain '{live.Name}' is saved, and resumes without this change. Start it, shut it down and start it again");
        }
        if (stored is not null)
        {
            var element = drive.Defined is null ? fresh : DiskElements.Renewed(drive.Defined, fresh);
            await ChangeAsync(stored, DomainPart.Stored, drive.Defined, element);
            await CorrectOtherDrivesAsync(stored, drive.Name);
        }
        if (host.Volumes.Present(top).IsSocket)
        {
            await metadata.RecordAsync(live.Uuid, attached: drive.Name);
        }
        var isLive = live.IsRunning && obstacle is null;
        var wasPlugged = isLive && poolDisks.Find(live, top, map) is null;
        var changed = wasPlugged || stored is not null && drivesBefore != DrivesOf(await host.Libvirt.StoredAsync(live.Uuid));
        return new PlugDiskReply(live.Name, drive.Name, isLive, changed) { Bus = drive.Bus, Warnings = warnings is [] ? null : warnings };
    }

    static string DrivesOf(DomainXml? domain) => string.Concat(domain?.Disks.Select(disk => disk.Element) ?? []);

    /// <summary>G10: the one command that a refused start advises must mend all drives, also those in other storage domains.</summary>
    async Task CorrectOtherDrivesAsync(DomainXml stored, string attached)
    {
        var inPools = stored.Disks.Where(disk => disk.Target != attached && disk.Layers.Any(layer => DiskPaths.EndsWithUuid(layer.Path)));
        if (inPools.Where(ErrorPolicy.NeedsCorrection).Select(disk => disk.Target).ToList() is [_, ..] targets)
        {
            await definitions.CorrectErrorPolicyAsync(stored.Uuid, targets);
        }
    }

    List<string> WarningsOf(PlugDiskRequest request, DriveChoice drive, DomainXml live, DiskMap map)
    {
        List<string> warnings = [];
        var media = new[] { drive.Plugged, drive.Defined }.OfType<DomainDisk>().Where(one => !drive.HasDisk && one.Layers is not []);
        var choosesDrive = request is { Cdrom: true, Target: null } && !drive.HasDisk;
        var replaced = media.Select(one => MediumOf(one, live, map)).Distinct().ToList();
        foreach (var medium in choosesDrive ? replaced : [])
        {
            warnings.Add($"this replaces the medium '{medium}' in {drive.Name}, because the domain has no empty drive");
        }
        if (choosesDrive && replaced is [] && live.Disks.FirstOrDefault(one => one is { IsCdrom: true, Layers: [_, ..] }) is { } full)
        {
            warnings.Add($"the medium '{MediumOf(full, live, map)}' stays in {full.Target}. To exchange a medium, select its drive "
                + "with --target");
        }
        var others = live.Disks.Where(disk => !disk.IsCdrom).ToList();
        var isDefaultVirtio = request.Bus is null && drive.Existing is null && drive.Bus == "virtio";
        if (isDefaultVirtio && others is [{ Bus: { } usual }, ..] && others.TrueForAll(disk => disk.Bus != "virtio"))
        {
            warnings.Add($"{drive.Name} is the first virtio disk of domain '{live.Name}', and its system may have no driver for it. "
                + $"In that case detach the disk, and attach it with --bus {usual}");
        }
        return warnings;
    }

    string MediumOf(DomainDisk drive, DomainXml domain, DiskMap map)
    {
        var volume = poolDisks.Of(domain with { Disks = [drive] }) is [var ours] ? ours.TopIn(map) : null;
        return volume?.Alias ?? drive.Layers[0].Path;
    }

    /// <returns>Why the disk has to wait for the guest's next start; null if the running guest has it.</returns>
    async Task<string?> TryPlugAsync(DomainXml live, DriveChoice drive, XElement fresh, VolumeInfo top, DiskMap map)
    {
        if (ObstacleOf(drive, new DomainDisk(fresh)) is { } obstacle)
        {
            return obstacle;
        }
        if (poolDisks.Find(live, top, map) is not null)
        {
            // The running guest has the disk already, as after a block copy.
            await (live.HasOwnMonitor ? Task.CompletedTask : attachments.AdoptAsync(live.Uuid, live.Name, top));
            return null;
        }
        try
        {
            await HotPlugAsync(live, drive.Plugged, fresh);
            return null;
        }
        catch (Refusal refused) when (HotPlugLimits.NeedsRestart(refused, live, new DomainDisk(fresh)))
        {
            return LibvirtErrors.CauseOf(refused);
        }
        catch (Refusal refused) when (LibvirtErrors.IsFromVirsh(refused))
        {
            throw Refusal.Conflict(
                $"{refused.Message.TrimEnd('.')}. If only the running guest cannot take the disk, shut it down and repeat the command.");
        }
    }

    static string? ObstacleOf(DriveChoice drive, DomainDisk wanted)
    {
        if (drive.Plugged is { } plugged)
        {
            return plugged.ReadOnly == wanted.ReadOnly ? null : "a drive keeps its access mode";
        }
        if (wanted.IsCdrom || drive.Defined is { IsCdrom: true })
        {
            return "it has no such CD-ROM drive";
        }
        return drive.Bus is "sata" or "ide" ? $"{drive.Bus} has no hot-plug" : null;
    }

    async Task HotPlugAsync(DomainXml live, DomainDisk? plugged, XElement fresh)
    {
        var element = plugged is null ? fresh : DiskElements.Renewed(plugged, fresh);
        var disk = poolDisks.Of(live with { Disks = [new DomainDisk(element)] })[0];
        disks.RefuseUnready(needsHostId: true);
        var all = await disks.SettledAsync([.. disk.Ids], toWrite: !disk.Xml.ReadOnly);
        var verified = await attachments.VerifyAsync(live, [disk], all, isIncoming: false);
        var before = disks.List.All;
        var attachment = await attachments.AttachAsync(live, verified[0], all, isIncoming: false);
        var isNew = !before.Exists(one => !one.HasEnded && one.Key == attachment.Key);
        using var grants = new SocketGrants(live.Uuid);
        try
        {
            verified[0].Chain.Select(host.Volumes.Present).ToList().ForEach(grants.Add);
            await ChangeAsync(live, DomainPart.Running, plugged, element);
        }
        catch (Exception failed) when (isNew && failed is (Refusal or IOException))
        {
            await managed.ReleaseAsync([attachment]);
            throw;
        }
        attachments.Watch(attachment.Guest, live.Name).PollNow();
    }

    Task ChangeAsync(DomainXml domain, DomainPart part, DomainDisk? drive, XElement element) =>
        drive is null ? host.Libvirt.AttachAsync(domain.Uuid, part, element) : host.Libvirt.UpdateAsync(domain.Uuid, part, element);
}
