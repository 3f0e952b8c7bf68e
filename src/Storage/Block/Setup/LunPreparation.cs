using OvirtSpm.Linux;
using OvirtSpm.Node.Kinds;
using OvirtSpm.Storage.Block.Kernel;

namespace OvirtSpm.Storage.Block.Setup;

/// <summary>Prepares a host for a domain on LUNs: finds their persistent name, and hides them from lvm2.</summary>
static class LunPreparation
{
    public static async Task<HostPreparation> PlanAsync(string? given, int? sectorSize, bool isNew)
    {
        if (!isNew)
        {
            using var open = LunAccess.OpenLun(given!, readOnly: true, sectorSize);
            await PoolDomain.OpenAsync(open);
            return await PlanAsync(given!, [.. open.DevicePaths], sectorSize, []);
        }
        var lun = given is not null ? await LunCandidates.InspectAsync(given, sectorSize) : await new LunCandidates().ChooseAsync();
        return lun.Holds is not { } there
            ? await PlanAsync(lun.Path, [lun.Path], sectorSize, [["LUN", $"{lun.Path}, {SizeText.Format(lun.SizeBytes)}, empty"]])
            : throw Refusal.Conflict($"{lun.Path} is not empty: {there}. Nothing was done. If it is the LUN of a pool, 'spm join --lun "
                + $"{Shell.Word(lun.Path)}' or 'spm domain attach' without --create adds this host to it. To overwrite its content, run "
                + "'spm domain create --wipe' first.");
    }

    static async Task<HostPreparation> PlanAsync(string lun, string[] luns, int? sectorSize, string[][] rows)
    {
        var plain = new HostPreparation(LunAccess.StableNameOf(lun), NeedsWatchdog: true) { Plan = rows };
        // lvm2 cannot activate what is in a file.
        var devices = luns.Select(LunAccess.PathOf).Where(DeviceOpening.IsBlockDevice).ToArray();
        return devices is [] || await LvmLuns.PlanAsync(devices, sectorSize) is not HostPlan.Change change ? plain : plain with
        {
            Plan = [.. rows, ["lvm2", $"{change.Added.Count} lines in /etc/lvm/lvmlocal.conf hide the LUN from this host's lvm2"]],
            Apply = () => new LvmFolder("/").Write(change.Local, keep: true),
        };
    }
}
