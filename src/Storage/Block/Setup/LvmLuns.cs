using OvirtSpm.Storage.Block.Domain.Encryption;
using OvirtSpm.Storage.Block.Kernel;

namespace OvirtSpm.Storage.Block.Setup;

/// <summary>Collects the names and PV UUIDs by which this host's lvm2 may know a pool's LUNs.</summary>
static class LvmLuns
{
    /// <param name="devices">Paths of block devices, which may still be empty.</param>
    /// <returns>Null where no lvm2 is installed that could open them.</returns>
    public static Task<HostPlan?> PlanAsync(string[] devices, int? sectorSize) => Refusal.OrNullAsync(
        async () => HostSetup.Plan(new LvmFolder("/").Read(), await InspectAsync(devices, sectorSize)), Refusal.IsNotFound);

    /// <remarks>
    /// Accepts only devices of a storage domain and disks without an LVM label: hiding any other PV could keep the host from booting.
    /// </remarks>
    public static async Task<IReadOnlyList<HostLun>> InspectAsync(string[] paths, int? sectorSize)
    {
        var (found, members, labels) = (new List<HostLun>(), new HashSet<string>(), new List<(string Path, string Pv)>());
        foreach (var path in paths)
        {
            using var device = LunAccess.OpenLun(path, readOnly: true, sectorSize);
            var group = (await device.ReadGroupAsync()).Group;
            if (group is not null && PoolTags.StateOf(group.Tags) != DomainState.Ready)
            {
                throw Refusal.Conflict($"{path} belongs to volume group '{group.Name}', which is not a storage domain: "
                    + "this host may need it. Nothing was changed.");
            }
            members.UnionWith(group?.PhysicalVolumes.Select(pv => pv.Uuid.Compact) ?? []);
            var pv = (await NewPhysicalVolume.ReadLabelAsync(device.Metadata))?.PvUuid.Compact;
            if (pv is not null)
            {
                labels.Add((path, pv));
            }
            var (names, stable) = LvmFolder.NamesOf(path);
            found.Add(new HostLun(path, names, stable, pv) { IsLocked = await LuksHeader.ReadAsync(device.Metadata) is not null });
        }
        return labels.FirstOrDefault(label => !members.Contains(label.Pv)) is { Path: { } stray }
            ? throw Refusal.Conflict($"{stray} is a physical volume that belongs to none of the specified storage domains: this host may "
                + "need it. If it is an additional device of a pool, specify the pool's first device too.")
            : found;
    }
}
