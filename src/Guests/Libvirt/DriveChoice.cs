using System.Xml.Linq;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>The drive that <c>spm guest attach</c> gives a disk to.</summary>
/// <param name="Defined">The drive in the stored definition; null if that needs a new one, or if the domain is transient.</param>
/// <param name="Plugged">The drive in the domain's current XML.</param>
/// <param name="Target">The <c>target</c> element of the drive, whether it exists or not.</param>
/// <param name="HasDisk">The drive stands for the disk already, perhaps with an outdated path.</param>
sealed record DriveChoice(DomainDisk? Defined, DomainDisk? Plugged, XElement Target, bool HasDisk)
{
    public DomainDisk? Existing => Defined ?? Plugged;

    public string Name => Target.Attribute("dev")!.Value;

    public string? Bus => (string?)Target.Attribute("bus");

    /// <param name="stored">Null for a transient domain.</param>
    /// <exception cref="Refusal">The domain has the disk in a drive of another kind.</exception>
    public static DriveChoice For(
        PlugDiskRequest request, DomainXml live, DomainXml? stored, VolumeInfo top, DiskMap map, DomainDisks poolDisks)
    {
        RequireUsableBus(request, live);
        DomainDisk? WithDisk(DomainXml domain) => poolDisks.Find(domain, top, map)?.Xml ?? FromBeforeMove(domain, top, map);

        var defined = stored is null ? null : WithDisk(stored);
        var plugged = WithDisk(live);
        var hasDisk = (defined ?? plugged) is not null;
        var named = Named(request, defined ?? plugged, live, stored);
        if (request.Target is { } target && named is null)
        {
            return new(null, null, NewTarget(target, request, live), HasDisk: false);
        }
        if (request.Cdrom && (defined ?? plugged ?? named ?? BestCdrom(request.Bus, live, stored)) is { Target: var name })
        {
            defined ??= CdromAt(stored, name);
            plugged ??= CdromAt(live, name);
        }
        if ((defined ?? plugged) is not { } drive)
        {
            return new(null, null, FreeTarget(request.Bus ?? DefaultBus(request, live), live, stored), HasDisk: false);
        }
        RefuseOtherKind(request, live.Name, drive, isTransient: stored is null);
        return new(defined, plugged, drive.Element.Element("target")!, hasDisk);
    }

    /// <param name="withDisk">The drive that has the disk already.</param>
    /// <returns>The drive that the request names; null if it names none, or a new one.</returns>
    static DomainDisk? Named(PlugDiskRequest request, DomainDisk? withDisk, DomainXml live, DomainXml? stored)
    {
        if (request.Target is null)
        {
            return null;
        }
        if (withDisk is not null && withDisk.Target != request.Target)
        {
            throw Refusal.Conflict($"domain '{live.Name}' has it as {withDisk.Target}. To change that, first run "
                + $"'spm guest detach {Shell.Names(live.Name, withDisk.Target)}'.");
        }
        var drives = live.Disks.Concat(stored?.Disks ?? []).Where(drive => drive.Target == request.Target).ToList();
        if (withDisk is null && drives.Exists(drive => !drive.IsCdrom || !request.Cdrom))
        {
            throw Refusal.Conflict($"domain '{live.Name}' already has the drive {request.Target}. Choose another target; "
                + "only the medium of a CD-ROM drive can be exchanged, with --cdrom.");
        }
        return drives.FirstOrDefault();
    }

    static XElement NewTarget(string name, PlugDiskRequest request, DomainXml live)
    {
        const int LongestName = 4;
        var suitable = PlugDiskRequest.Buses.Prepend(DefaultBus(request, live))
            .Where(one => (request.Bus ?? one) == one && name.StartsWith(PrefixOf(one), StringComparison.Ordinal));
        if (name.Length is <= 2 or > LongestName || !name.All(char.IsAsciiLetterLower) || suitable.FirstOrDefault() is not { } bus)
        {
            throw Refusal.Invalid($"'{name}' is not a name for this drive. Use one like vdb on virtio, hdb on ide, or sdb on other buses.");
        }
        RequireUsableBus(request with { Bus = bus }, live);
        return new XElement("target", new XAttribute("dev", name), new XAttribute("bus", bus));
    }

    static string PrefixOf(string bus) => bus switch
    {
        "virtio" => "vd",
        "ide" => "hd",
        _ => "sd",
    };

    static void RequireUsableBus(PlugDiskRequest request, DomainXml domain)
    {
        if (request.Bus is { } bus && !PlugDiskRequest.Buses.Contains(bus))
        {
            throw Refusal.Invalid($"'bus' is '{bus}', but must be one of {string.Join(", ", PlugDiskRequest.Buses)}.");
        }
        // libvirt would add an IDE controller, with which the guest could not start any more.
        if (request.Bus == "ide" && !HasIde(domain))
        {
            throw Refusal.Invalid($"the machine type '{domain.Machine}' has no IDE. Choose another bus, such as sata.");
        }
        if (request is { Cdrom: true, Bus: "virtio" })
        {
            throw Refusal.Invalid("virtio has no CD-ROM drives. Choose another bus, such as scsi.");
        }
    }

    static DomainDisk? FromBeforeMove(DomainXml domain, VolumeInfo top, DiskMap map)
    {
        if (domain.IsRunning)
        {
            return null;
        }
        bool HasFormerSockets(DomainDisk disk) =>
            PathReference.BehindAnySockets(disk) is { } reference && DiskResolver.Resolve(reference, map).Volume == top;

        return domain.Disks.FirstOrDefault(disk => MovedDisk.IsNamedBy(disk, top, map)) ?? domain.Disks.FirstOrDefault(HasFormerSockets);
    }

    /// <summary>Prefers a drive that the guest has now, and among those one that is empty now and at the next start.</summary>
    static DomainDisk? BestCdrom(string? bus, DomainXml live, DomainXml? stored)
    {
        bool IsCandidate(DomainDisk drive) => drive.IsCdrom && (bus is null || drive.Bus == bus);
        bool HasMedium(DomainXml? domain, DomainDisk drive) => CdromAt(domain, drive.Target)?.Layers is [_, ..];

        return live.Disks.Concat(stored?.Disks ?? []).Where(IsCandidate)
            .OrderBy(drive => CdromAt(live, drive.Target) is null)
            .ThenBy(drive => HasMedium(live, drive))
            .ThenBy(drive => HasMedium(stored, drive))
            .FirstOrDefault();
    }

    static DomainDisk? CdromAt(DomainXml? domain, string target) =>
        domain?.Disks.FirstOrDefault(drive => drive.IsCdrom && drive.Target == target);

    /// <summary>An existing drive keeps its type and bus. Only a disk in a stored definition can change its access mode.</summary>
    static void RefuseOtherKind(PlugDiskRequest request, string domain, DomainDisk drive, bool isTransient)
    {
        var changesType = request.Cdrom && !drive.IsCdrom;
        var changesBus = request.Bus is not null && request.Bus != drive.Bus;
        var changesMode = drive.ReadOnly != (request.ReadOnly || request.Cdrom);
        var keepsMode = drive.IsCdrom || isTransient;
        if (changesType || changesBus || changesMode && keepsMode)
        {
            var mode = drive.ReadOnly ? "read-only" : "writable";
            var kind = drive.IsCdrom ? "CD-ROM" : "disk";
            var bus = changesBus ? $" on {drive.Bus}" : "";
            throw Refusal.Conflict($"domain '{domain}' has it as the {mode} {kind} {drive.Target}{bus}. To change that, first run "
                + $"'spm guest detach {Shell.Names(domain, drive.Target)}'.");
        }
    }

    static string DefaultBus(PlugDiskRequest request, DomainXml domain)
    {
        if (!request.Cdrom)
        {
            return "virtio";
        }
        if (HasIde(domain))
        {
            return "ide";
        }
        return IsQ35(domain) ? "sata" : "scsi";
    }

    static bool IsQ35(DomainXml domain) => domain.Machine.Contains("q35", StringComparison.Ordinal);

    static bool HasIde(DomainXml domain) => domain.Machine.StartsWith("pc", StringComparison.Ordinal) && !IsQ35(domain);

    static XElement FreeTarget(string bus, DomainXml live, DomainXml? stored)
    {
        var prefix = PrefixOf(bus);
        var letters = Enumerable.Range('a', 26).Select(letter => $"{(char)letter}").ToList();
        var names = letters.Prepend("").SelectMany(first => letters.Select(last => prefix + first + last));
        var taken = live.Disks.Concat(stored?.Disks ?? []).Select(disk => disk.Target);
        return new XElement("target", new XAttribute("dev", names.Except(taken).First()), new XAttribute("bus", bus));
    }
}
