using System.Xml.Linq;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Live;
using OvirtSpm.Guests.References;

namespace OvirtSpm.Guests.Libvirt;

/// <summary><c>spm guest attach</c>: gives a disk to a running guest and to its definition, or corrects the drive that has it.</summary>
sealed class DiskPlug(
    AttachmentService disks, ManagedDisks managed, DomainDisks poolDisks, DiskElements elements, DiskMetadata metadata,
    GuestAttachments attachments)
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
            throw Refusal.Conflict($"{covered.Xml.Target} has an external snapshot, whose data would be lost. {DomainDisks.MergeAdvice}");
        }
        var defined = stored is null ? null : DriveFor(request, stored, top, map);
        var plugged = DriveFor(request, live, top, map);
        var drive = defined ?? plugged;
        if (drive is not null)
        {
            RefuseOtherKind(request, live.Name, drive, isTransient: stored is null);
        }
        var fresh = elements.Element(top, all, readOnly);
        fresh.Element("target")!.ReplaceWith(drive?.Element.Element("target") ?? FreeTarget(request.Cdrom, live, stored));
        fresh.SetAttributeValue("device", request.Cdrom ? "cdrom" : "disk");

        var isLive = live.IsRunning && CanChangeNow(plugged, readOnly, isCdrom: request.Cdrom || defined is { IsCdrom: true });
        if (isLive && poolDisks.Find(live, top, map) is null)
        {
            await HotPlugAsync(live, plugged, fresh);
        }
        else if (isLive && !live.HasOwnMonitor)
        {
            // The running guest has the disk already, as after a block copy.
            await attachments.AdoptAsync(live.Uuid, live.Name, top);
        }
        if (stored is not null)
        {
            await ChangeAsync(stored, DomainPart.Stored, defined, defined is null ? fresh : DiskElements.Renewed(defined, fresh));
        }
        var target = new DomainDisk(fresh).Target;
        if (host.Volumes.Present(top).IsSocket)
        {
            await metadata.RecordAsync(live.Uuid, attached: target);
        }
        return new PlugDiskReply(live.Name, target, isLive);
    }

    /// <returns>The existing drive that gets the disk; null if it needs a new one.</returns>
    DomainDisk? DriveFor(PlugDiskRequest request, DomainXml domain, VolumeInfo top, DiskMap map)
    {
        if (poolDisks.Find(domain, top, map) is { } same)
        {
            return same.Xml;
        }
        if (!domain.IsRunning && DriveFromBeforeMove(domain, top, map) is { } outdated)
        {
            return outdated;
        }
        return request.Cdrom ? domain.Disks.FirstOrDefault(disk => disk.IsCdrom) : null;
    }

    static DomainDisk? DriveFromBeforeMove(DomainXml domain, VolumeInfo top, DiskMap map)
    {
        bool HasFormerSockets(DomainDisk disk) =>
            PathReference.BehindAnySockets(disk) is { } reference && DiskResolver.Resolve(reference, map).Volume == top;

        return domain.Disks.FirstOrDefault(disk => MovedDisk.IsNamedBy(disk, top, map)) ?? domain.Disks.FirstOrDefault(HasFormerSockets);
    }

    /// <summary>A CD-ROM drive cannot be hot-plugged on IDE or SATA, and a drive keeps its access mode until the next start.</summary>
    static bool CanChangeNow(DomainDisk? plugged, bool readOnly, bool isCdrom) => plugged is null ? !isCdrom : plugged.ReadOnly == readOnly;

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
        try
        {
            await ChangeAsync(live, DomainPart.Running, plugged, element);
        }
        catch (Refusal) when (isNew)
        {
            await managed.ReleaseAsync([attachment]);
            throw;
        }
        attachments.Watch(attachment.Guest, live.Name).PollNow();
    }

    Task ChangeAsync(DomainXml domain, DomainPart part, DomainDisk? drive, XElement element) =>
        drive is null ? host.Libvirt.AttachAsync(domain.Uuid, part, element) : host.Libvirt.UpdateAsync(domain.Uuid, part, element);

    /// <summary>An existing drive keeps its device type. Only a disk in a stored definition can change its access mode.</summary>
    static void RefuseOtherKind(PlugDiskRequest request, string domain, DomainDisk drive, bool isTransient)
    {
        var changesType = request.Cdrom && !drive.IsCdrom;
        var changesMode = drive.ReadOnly != (request.ReadOnly || request.Cdrom);
        var keepsMode = drive.IsCdrom || isTransient;
        if (changesType || changesMode && keepsMode)
        {
            var mode = drive.ReadOnly ? "read-only" : "writable";
            var kind = drive.IsCdrom ? "CD-ROM" : "disk";
            throw Refusal.Conflict($"domain '{domain}' has it as the {mode} {kind} {drive.Target}. To change that, first run "
                + $"'spm guest detach {Shell.Word(domain)} {Shell.Word(drive.Target)}'.");
        }
    }

    static XElement FreeTarget(bool isCdrom, DomainXml live, DomainXml? stored)
    {
        var bus = isCdrom ? CdromBusOf(live) : "virtio";
        var prefix = bus switch
        {
            "virtio" => "vd",
            "ide" => "hd",
            _ => "sd",
        };
        var letters = Enumerable.Range('a', 26).Select(letter => $"{(char)letter}").ToList();
        var names = letters.Prepend("").SelectMany(first => letters.Select(last => prefix + first + last));
        var taken = live.Disks.Concat(stored?.Disks ?? []).Select(disk => disk.Target);
        return new XElement("target", new XAttribute("dev", names.Except(taken).First()), new XAttribute("bus", bus));
    }

    static string CdromBusOf(DomainXml domain)
    {
        if (domain.Machine.Contains("q35", StringComparison.Ordinal))
        {
            return "sata";
        }
        return domain.Machine.StartsWith("pc", StringComparison.Ordinal) ? "ide" : "scsi";
    }
}
