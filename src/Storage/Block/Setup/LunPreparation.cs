using OvirtSpm.Linux;
using OvirtSpm.Node.Kinds;
using OvirtSpm.Storage.Block.Domain.Encryption;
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
        if (lun.Holds is not null)
        {
            throw Refusal.Conflict(WhyNotEmpty(lun));
        }
        return await PlanAsync(lun.Path, [lun.Path], sectorSize, [["LUN", $"{lun.Path}, {SizeText.Format(lun.SizeBytes)}, empty"]]);
    }

    static string WhyNotEmpty(LunCandidate lun) => lun switch
    {
        { Holds: LunCandidate.Locked } => $"{LuksHeader.LockedAdvice(lun.Path)}. Nothing was done.",
        { Holds: LunCandidate.Unrecognized, Crypt: not null } =>
            $"{lun.Path} may not be empty. It is encrypted, so whatever its LUN held before it was formatted reads as noise, which "
            + "cannot be told from data. Nothing was done. If it holds nothing that you need, zero both of its ends with "
            + $"'blkdiscard --zeroout --length {LunCandidates.ProbeBytes} {Shell.Word(lun.Path)}' and "
            + $"'blkdiscard --zeroout --offset {lun.SizeBytes - LunCandidates.ProbeBytes} {Shell.Word(lun.Path)}', and try again.",
        _ => $"{lun.Path} is not empty: {lun.Holds}. Nothing was done. If it is the LUN of a pool, 'spm join --domain "
            + $"{Shell.Word(lun.Path)}' or 'spm domain attach' without --create adds this host to it. To overwrite its content, run "
            + "'spm domain create --wipe' first.",
    };

    static async Task<string[][]> EncryptionRowsAsync(IEnumerable<string> devices)
    {
        var encryption = await LuksDevices.ReadAsync(devices);
        if (encryption.Devices.All(device => device.Crypt is null))
        {
            return [];
        }
        return
        [
            ["encryption", $"{EncryptionReply.Summarize(encryption.Describe())}; space that was never written reads as noise"],
            .. encryption.Warnings(discards: false).Select(warning => (string[])["warning", warning.Text]),
        ];
    }

    static async Task<HostPreparation> PlanAsync(string lun, string[] luns, int? sectorSize, string[][] rows)
    {
        rows = [.. rows, .. await EncryptionRowsAsync(luns.Select(LunAccess.PathOf))];
        var isSeparate = luns.All(one => new LunTransport().IsSeparate(Sysfs.DirectoryOf(LunAccess.PathOf(one))));
        if (isSeparate)
        {
            rows = [.. rows, ["networks", "separate, because every path is Fibre Channel or SAS: this host is fenced sooner if it hangs"]];
        }
        var plain = new HostPreparation(LunAccess.StableNameOf(lun), NeedsWatchdog: true) { Plan = rows, HasSeparateNetworks = isSeparate };
        // lvm2 cannot activate what is in a file.
        var devices = luns.Select(LunAccess.PathOf).Where(DeviceOpening.IsBlockDevice).ToArray();
        return devices is [] || await LvmLuns.PlanAsync(devices, sectorSize) is not HostPlan.Change change ? plain : plain with
        {
            Plan = [.. rows, ["lvm2", $"{change.Added.Count} lines in /etc/lvm/lvmlocal.conf hide the LUN from this host's lvm2"]],
            Apply = () => new LvmFolder("/").Write(change.Local, keep: true),
        };
    }
}
