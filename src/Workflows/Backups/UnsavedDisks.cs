using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Definitions;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Decides which of the disks that its backup lacks a restored guest keeps, and warns of each.</summary>
/// <param name="original">The definition in the archive.</param>
/// <param name="isCopy">The guest is restored beside its original, and must not write to that one's disks.</param>
sealed class UnsavedDisks(WorkflowContext context, IReadOnlyList<RestoreTarget> domains, DomainXml original, bool isCopy)
{
    public async Task<bool> KeepAsync(DomainDisk disk)
    {
        if (PortableXml.ImageOf(disk) is null)
        {
            return KeepHostDisk(disk);
        }
        var lack = $"{disk.Target} ({PortableXml.AliasOf(disk) ?? $"{PortableXml.IdOf(disk)}"}) is not in the backup";
        var home = domains.FirstOrDefault(domain => Find(disk, domain.Volumes) is not null);
        if (home is null || isCopy && !disk.ReadOnly)
        {
            return LeaveOut(lack);
        }
        // The archive may come from elsewhere, so the name is the pool's.
        var volume = Find(disk, home.Volumes)!;
        var called = $"the pool's disk '{volume.Alias ?? volume.Volume}'";
        if (await ObjectionAsync(disk, home, volume) is { } objection)
        {
            return LeaveOut($"{lack}, and {called} {objection}");
        }
        context.Warn($"{lack}, so it keeps its present content: the guest can {(disk.ReadOnly ? "read" : "write to")} {called}");
        return true;
    }

    bool KeepHostDisk(DomainDisk disk)
    {
        if (disk.Layers is not [var top, ..] || disk.ReadOnly && (top.Type is not ("file" or "block") || Path.Exists(top.Path)))
        {
            return true;
        }
        return LeaveOut($"{disk.Target} ({top.Path}) is not in the backup");
    }

    bool LeaveOut(string why)
    {
        context.Warn($"{why}, so the guest is restored without it");
        return false;
    }

    /// <returns>Why the guest cannot have the volume; null if no other guest has it, or all only read it.</returns>
    async Task<string?> ObjectionAsync(DomainDisk disk, RestoreTarget home, VolumeReply volume)
    {
        // A start resolves the attribute 'disk' to the top above the volume that it names.
        if (!VolumePart.IsTop(volume) && (!disk.ReadOnly || disk.Element.Elements("source").Attributes("disk").Any()))
        {
            return "is a snapshot or a template";
        }
        await using var node = context.Connect(home.Url!);
        var users = await GuestLookup.ReadAsync(context, node, DiskSummary.Of(home.Volumes));
        if (users.FirstOrDefault(user => (isCopy || user.Uuid != original.Uuid)
            && user.Disks.Any(used => used.Volume == volume.Volume && !used.ReadOnly)) is { } writer)
        {
            return $"belongs to guest '{writer.Name}'";
        }
        if (disk.ReadOnly)
        {
            return null;
        }
        // The other hosts report their unregistered guests only by name.
        var (everywhere, silent) = await DependentGuests.InPoolAsync(context.Connect, node, volume.Volume);
        if (everywhere.Find(one => one.Guest != original.Name) is var (guest, host))
        {
            return $"belongs to guest '{guest}' on '{host}'";
        }
        var isOwn = users.Any(user => user.Uuid == original.Uuid && user.Disks.Any(used => used.Volume == volume.Volume));
        return silent is [] || isOwn ? null : $"may belong to a guest on {string.Join(", ", silent)}, which could not be asked";
    }

    static VolumeReply? Find(DomainDisk disk, IReadOnlyList<VolumeReply> volumes)
    {
        var id = $"{PortableXml.IdOf(disk)}";
        var heads = DiskSummary.Of(volumes).Select(one => one.Top).ToList();
        var named = heads.Find(top => top.Image == id && top.Alias == PortableXml.AliasOf(disk));
        if (PortableXml.IsBranchWithoutId(disk))
        {
            return named;
        }
        return heads.Find(top => (top.Disk ?? top.Image) == id) ?? volumes.FirstOrDefault(one => one.Volume == id) ?? named;
    }
}
