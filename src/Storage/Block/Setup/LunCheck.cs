using OvirtSpm.Linux;
using OvirtSpm.Node.Startup;
using OvirtSpm.Storage.Block.Domain.Paths;
using OvirtSpm.Storage.Block.Kernel;
using static OvirtSpm.Contracts.Finding;

namespace OvirtSpm.Storage.Block.Setup;

/// <summary>What <c>spm doctor</c> checks of a LUN: its devices, their paths, encryption and alignment, and this host's lvm2.</summary>
static class LunCheck
{
    public static async Task<IReadOnlyList<Finding>> RunAsync(ILun lun, int? sectorSize)
    {
        var domain = await PoolDomain.OpenAsync(lun);
        var missing = domain.Devices.Missing();
        var paths = await Task.WhenAll(lun.DevicePaths.Where(DeviceOpening.IsBlockDevice).Select(path => PathsAsync(path, domain)));
        return
        [
            Fine("LUN", $"{lun.Path}, {SizeText.Format(lun.SizeBytes)}, domain {domain.Uuid}"),
            .. missing.Select(device => Wrong("LUN",
                $"the domain's {device} is not visible on this host. Connect it, or specify it with --device")),
            .. paths.SelectMany(findings => findings),
            .. await EncryptionAsync(domain),
            .. lun.DevicePaths.Where(DeviceOpening.IsBlockDevice).Select(Alignment).OfType<Finding>(),
            await LvmAsync([.. lun.DevicePaths], sectorSize),
        ];
    }

    static async Task<List<Finding>> PathsAsync(string path, PoolDomain domain)
    {
        var multipath = new KernelMultipath(new MultipathDaemon(ThisHost.BootClock));
        if (multipath.Find(path) is not { } map)
        {
            return [Fine("paths", $"{path} is not a multipath device: it has one path")];
        }
        List<Finding> findings = [];
        if (map.Failed > 0)
        {
            var usable = $"{map.Usable} of {map.Paths.Count} paths to {path} are usable";
            findings.Add(Wrong("paths", $"{usable}. Repair the others ({map.ListCommand})"));
        }
        // Without any path, multipathd reports the remaining time instead of the configured limit.
        var limit = await multipath.QueueLimitAsync(map, CancellationToken.None);
        if (map.Usable > 0 && QueueAdvice.For(map, limit, domain.Timing) is { } advice)
        {
            findings.Add(Wrong("paths", advice));
        }
        if (QueueAdvice.ForStandby(map) is { } standby)
        {
            findings.Add(Note("paths", standby));
        }
        return findings is [] ? [Fine("paths", $"{path} has {map.Paths.Count} paths")] : findings;
    }

    static async Task<List<Finding>> EncryptionAsync(PoolDomain domain)
    {
        const string Place = "encryption";
        var encryption = await LuksDevices.ReadAsync(domain.Lun.DevicePaths);
        var warnings = encryption.Warnings(SpaceTags.Parse(domain.Group.Tags).Discards);
        return encryption.Devices is [] ? [] :
        [
            Fine(Place, EncryptionReply.Summarize(encryption.Describe())),
            .. warnings.Select(warning => warning.Level == WarningReply.Note ? Note(Place, warning.Text) : Wrong(Place, warning.Text)),
        ];
    }

    /// <returns>Null if the device is aligned, or the kernel does not report its alignment.</returns>
    static Finding? Alignment(string path) =>
        Sysfs.Text($"{Sysfs.DirectoryOf(path)}/alignment_offset") switch
        {
            null or "0" => null,
            var offset => Wrong("alignment", $"{path} is misaligned by {offset} bytes against the storage's blocks, so each write costs "
                + "two. Map the whole LUN, not a partition"),
        };

    static async Task<Finding> LvmAsync(string[] luns, int? sectorSize)
    {
        var devices = Array.FindAll(luns, DeviceOpening.IsBlockDevice);
        return devices.Length == 0 ? Fine("lvm2", "cannot see a LUN that is a file") : await LvmLuns.PlanAsync(devices, sectorSize) switch
        {
            null => Fine("lvm2", "not installed"),
            HostPlan.Nothing nothing => Fine("lvm2", $"ignores the LUN: {nothing.Why}"),
            _ => Wrong("lvm2", "can open and change the LUN on this host. 'spm host setup "
                + $"{string.Join(' ', devices.Select(path => $"--domain {Shell.Word(path)}"))} --yes' prevents that"),
        };
    }
}
