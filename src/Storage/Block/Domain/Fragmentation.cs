namespace OvirtSpm.Storage.Block.Domain;

/// <summary>R45: warnings and advice for disks that have outgrown their nominal size.</summary>
static class Fragmentation
{
    public static IEnumerable<string> Warnings(DomainView view) =>
        from volume in view.Volumes
        where volume is { Slot: { Format: VolumeFormat.Cow, Role: VolumeRole.Leaf } }
        let nominal = DomainView.NominalBytes(volume, view.Group.ExtentSizeBytes)
        where volume.AllocatedBytes > nominal && volume is { IsUsable: true, Mark: null }
        select Warning(volume.Alias ?? volume.Name, volume.Uuid, volume.AllocatedBytes, nominal, volume.Slot.IsFlatCow());

    public static string Warning(string name, Guid volume, long allocatedBytes, long nominalBytes, bool isFlat) =>
        $"disk '{name}' is fragmented: it takes {SizeText.Format(allocatedBytes)}, and would need at most "
        + $"{SizeText.Format(nominalBytes)} when full. {Advice(volume, isFlat)}";

    public static string Advice(Guid volume, bool isFlat) => isFlat
        ? "To compact a flat volume, stop its guest and replace it with a copy, which has no snapshots: "
            + $"'spm volume create --from {Shell.Word(volume)} --flat'"
        : $"Run 'spm volume compact {Shell.Name(volume)}'; it keeps the disk's snapshots, except for internal qcow2 ones";
}
