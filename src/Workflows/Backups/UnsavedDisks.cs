using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Decides which of the disks that its backup lacks a restored guest keeps, and warns of each.</summary>
/// <param name="original">The definition in the archive.</param>
/// <param name="isCopy">The guest is restored beside its original, and must not write to that one's disks.</param>
sealed class UnsavedDisks(WorkflowContext context, IReadOnlyList<RestoreTarget> domains, DomainXml original, bool isCopy)
{
    /// <param name="isSaved">The backup has the disk, but a rollback has skipped it.</param>
    public async Task<bool> KeepAsync(DomainDisk disk, bool isSaved = false)
    {
        if (ImageReference.Of(disk) is not { } reference)
        {
            return KeepHostDisk(disk);
        }
        var cause = isSaved ? "is read-only and is not rolled back" : "is not in the backup";
        var lack = $"{disk.Target} ({reference.Alias ?? $"{reference.Id}"}) {cause}";
        if (isCopy && !disk.ReadOnly || await FindAsync(disk) is not var (home, volume))
        {
            return LeaveOut(lack);
        }
        // The archive may come from elsewhere, so the name is the pool's.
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
        if (!VolumePart.IsTop(volume) && !disk.ReadOnly)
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

    /// <summary>Asks the nodes, so that the checks apply to the volume that a start would use.</summary>
    async Task<(RestoreTarget Home, VolumeReply Volume)?> FindAsync(DomainDisk disk)
    {
        var query = RegisteredSource.QueryFor($"{disk.Element}");
        foreach (var home in domains)
        {
            await using var node = context.Connect(home.Url!);
            if (await node.OwnSourcesAsync(query) is [var source]
                && home.Volumes.Where(one => one.Volume == source.Volume).ToList() is [var volume])
            {
                return (home, volume);
            }
        }
        return null;
    }
}
