using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Ovirt;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Node.Offline;

namespace OvirtSpm.Workflows.Ovirt;

/// <param name="Chain">The disk's own volumes, top first.</param>
sealed record LocatedDisk(OvirtDisk Disk, Guid Domain, IReadOnlyList<VolumeInfo> Chain);

/// <summary>Whether a VM can be imported, and what it would lose. The storage decides each chain, and the OVF the hardware.</summary>
sealed class VmReview
{
    readonly IReadOnlyList<OvirtInventory> domains;

    public VmReview(StoredOvf stored, IReadOnlyList<OvirtInventory> domains, bool allowsNewTpm)
    {
        (this.domains, Id, Vm) = (domains, stored.Id, stored.Vm);
        if (Vm is null)
        {
            Problems.Add($"{stored.Damage}. Run 'Update OVFs' on the domain in oVirt, or define the guest with virt-install --import");
            return;
        }
        Problems.AddRange(VmLimits.Obstacles(Vm, allowsNewTpm));
        Notes.AddRange(VmLimits.Losses(Vm));
        SkipReason = ReasonToSkip(Vm, stored.MayBeUp);
        if (SkipReason is not null)
        {
            Notes.Add(SkipReason);
        }
        if (domains.Any(domain => domain.Ovfs.Any(copy => copy.Id == Id && copy.Vm is null)))
        {
            Notes.Add("another copy of its OVF is damaged, and may have been newer");
        }
        foreach (var disk in Vm.Disks)
        {
            var problem = Locate(disk);
            if (!disk.IsPlugged)
            {
                Notes.Add($"disk '{disk.Alias}' is not plugged in oVirt, and is not attached");
            }
            else if (problem is not null)
            {
                Problems.Add($"disk '{disk.Alias}' {problem}");
            }
        }
        if (Vm.ItemsOf(OvirtVm.Cdrom).FirstOrDefault().Children("SpecParams").FirstOrDefault().Field("path") is not "" and var path)
        {
            Iso = Guid.TryParse(path, out var image) && domains.Any(domain =>
                domain.Images[image].Any(volume => OvirtContent.Of(volume.Slot) == OvirtContent.Iso && volume.IsUsable)) ? image : null;
            Notes.AddRange(Iso is null ? [$"its CD-ROM drive is empty, because '{path}' is not an ISO image of the pool"] : []);
        }
    }

    public Guid Id { get; }

    /// <summary>Null if the OVF cannot be read.</summary>
    public OvirtVm? Vm { get; }

    public string Name => Vm?.Name is { Length: > 0 } name ? name : $"{Id}";

    public List<LocatedDisk> Disks { get; } = [];

    /// <summary>The image in the CD-ROM drive.</summary>
    public Guid? Iso { get; }

    /// <summary>Each reason for refusing the VM, with its fix.</summary>
    public List<string> Problems { get; } = [];

    public List<string> Notes { get; } = [];

    /// <summary>Why <c>--all</c> leaves the VM out; null if it does not.</summary>
    public string? SkipReason { get; }

    string? ReasonToSkip(OvirtVm vm, bool mayBeUp)
    {
        const string ByName = "so --all skips it. Import it by its name once it cannot run in oVirt";
        if (vm.IsHostedEngine)
        {
            return "it is the hosted engine, which could fence its former hosts once it runs, so --all skips it";
        }
        // Only the lock on a writable disk prevents a second instance.
        if (!vm.Disks.Any(disk => disk is { IsImage: true, IsPlugged: true, IsReadOnly: false } && IsHere(disk)))
        {
            return $"it has no writable disk in these domains and may still run in oVirt, {ByName}";
        }
        return mayBeUp ? $"the OVF store does not record it as down, {ByName}" : null;
    }

    bool IsHere(OvirtDisk disk) => domains.Any(domain => domain.Domain == disk.Domain || domain.Images.Contains(disk.Image));

    /// <returns>Why the disk cannot be used, or null.</returns>
    string? Locate(OvirtDisk disk)
    {
        if (!disk.IsImage || disk.IsShareable)
        {
            return disk.StorageType == "LUN" ? $"is the direct LUN {disk.Element.Field("lun_id")}. Detach it in oVirt, or {VmLimits.ByHand}"
                : disk.IsImage ? $"is shareable, but a disk of the pool has one writer. Clear that setting in oVirt, or {VmLimits.ByHand}"
                : "is on managed block storage. Copy it to a data domain in oVirt";
        }
        var holders = domains.Where(domain => domain.Images.Contains(disk.Image)).ToList();
        var isHomeMissing = disk.Domain is { } home && domains.All(domain => domain.Domain != home);
        if (holders is not [var holder])
        {
            return holders is not [] ? $"is in the domains {string.Join(" and ", holders.Select(domain => domain.Domain))}, because a move "
                    + $"was interrupted. Delete the outdated copy of image {disk.Image}"
                : isHomeMissing ? $"is in domain {disk.Domain}. Adopt that domain too, and add it with 'spm domain attach'"
                : $"(image {disk.Image}) was deleted or moved after the OVF was written. Attach its domain, or {VmLimits.ByHand}";
        }
        var layers = holder.Images[disk.Image].Where(layer => !layer.Has(VolumeProblemKind.MergeLeftover)).ToList();
        var tops = DiskMap.Of(layers).TopsIn(disk.Image);
        if (layers.Find(layer => !layer.IsUsable) is { } broken)
        {
            return $"has the unusable volume {broken.Name}: {string.Join("; ", broken.Problems.Select(problem => problem.Text))}. "
                + "Finish or repeat the failed operation in oVirt; 'spm volume check' examines the chain";
        }
        if (tops is not [var top])
        {
            return $"has {tops.Count} top volumes ({string.Join(", ", tops.Select(one => one.Name))}), as during a snapshot preview. "
                + "Commit or undo the preview in oVirt, or delete the unwanted top with 'spm volume delete'";
        }
        Disks.Add(new(disk, holder.Domain, OvirtNames.LayersOf(top, uuid => layers.Find(layer => layer.Uuid == uuid))));
        if (top.Uuid != disk.Top)
        {
            Notes.Add($"the OVF is older than the chain of disk '{disk.Alias}': the guest uses the current top {top.Name}, not {disk.Top}");
        }
        if (isHomeMissing)
        {
            Notes.Add($"disk '{disk.Alias}' is taken from domain {holder.Domain}, although the OVF has it in {disk.Domain}");
        }
        return null;
    }
}
