using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Ovirt;
using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Node.Offline;

/// <summary>Checks before a release that oVirt's VM definitions still match the disks.</summary>
/// <remarks>
/// An OVF names each disk's active volume, and the engine does not check that it is still the top. After a snapshot, the VM would start on
/// old data and corrupt the newer layer. OVFs are never rewritten, because only an engine could verify the result.
/// </remarks>
static class OvirtReturn
{
    /// <param name="force">Report the differences instead of refusing.</param>
    public static void Check(OvirtInventory domain, bool force, Action<string> report)
    {
        var vms = OvfStore.Newest(domain.Ovfs);
        domain.Warnings.Concat(vms.Where(one => one.Vm is null).Select(one => $"VM {one.Id} was not checked: {one.Damage}")).ToList()
            .ForEach(warning => report($"warning: {warning}"));
        var differences = string.Join(" ",
            from vm in vms.Select(one => one.Vm).OfType<OvirtVm>()
            from disk in vm.Disks
            where disk.IsImage && disk.Item.Field("SnapshotId") == ""
                && (disk.Domain == domain.Domain || domain.Images.Contains(disk.Image))
            let difference = Difference(disk, domain)
            where difference is not null
            select PlainText.Line($"VM '{vm.Name}': its disk '{disk.Alias}' {difference}."));
        if (differences != "")
        {
            report(force ? $"warning: do not import these VMs into oVirt. {differences}" : throw Refusal.Conflict(
                $"domain {domain.Domain} was not released, because oVirt's definitions do not match its disks. {differences} "
                + "--force releases it regardless; oVirt can then register a disk that has no snapshots, for a new VM."));
        }
    }

    static string? Difference(OvirtDisk disk, OvirtInventory domain)
    {
        var layers = domain.Images[disk.Image].DistinctBy(layer => layer.Uuid).ToDictionary(layer => layer.Uuid);
        if (layers.Count == 0 || (disk.Domain ?? domain.Domain) != domain.Domain)
        {
            return "was deleted or moved between domains";
        }
        var tops = DiskMap.Of(layers.Values).TopsIn(disk.Image);
        foreach (var top in tops)
        {
            var chain = OvirtNames.LayersOf(top, layers.GetValueOrDefault);
            if (chain.FindIndex(layer => layer.Uuid == disk.Top) is > 0 and var depth)
            {
                var commands = chain[1..(depth + 1)].Select(snapshot =>
            $"'spm snapshot delete {Shell.Names(disk.Image, snapshot.Name)}'");
                return $"has newer snapshots ({string.Join(", ", chain[1..(depth + 1)].Select(SnapshotLabel.NameOf))}), so the VM would "
                    + $"start on old data. Delete them: {string.Join(", ", commands)}";
            }
        }
        return !disk.SnapshotIds.Keys.All(layers.ContainsKey) ? "has lost a volume through a merge, revert or compaction"
            : tops.All(top => top.Uuid != disk.Top) ? "has another top volume, as after a restore, so the VM would start on old data"
            // The OVF rounds sizes up to GiB.
            : layers[disk.Top].Slot?.CapacityBytes > (long?)disk.Element.Number("size") << 30 ? "was enlarged"
            : null;
    }
}
