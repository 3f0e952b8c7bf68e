using OvirtSpm.Linux;
using OvirtSpm.LvmMetadata;
using OvirtSpm.Storage.Block.Kernel;

namespace OvirtSpm.Storage.Block.Setup;

/// <param name="Holds">A description of the LUN's contents; null if it is empty.</param>
sealed record LunCandidate(string Path, long SizeBytes, string? Holds);

/// <summary>Finds this host's LUNs that could be shared with other hosts. Writes nothing.</summary>
/// <param name="sysfs">The root of sysfs; tests pass another directory.</param>
sealed class LunCandidates(string sysfs = "/sys")
{
    /// <summary>How much of each end of a LUN is checked for data.</summary>
    const int ProbeBytes = 1 << 20;

    /// <summary>Components of the sysfs path that identify an iSCSI, Fibre Channel, SAS or NVMe-over-fabrics disk.</summary>
    static readonly string[] shared = ["/session", "/rport-", "/end_device-", "/nvme-fabrics/"];

    /// <exception cref="Refusal">There is not exactly one empty LUN of sufficient size, so the user must choose.</exception>
    public async Task<LunCandidate> ChooseAsync()
    {
        var found = new List<LunCandidate>();
        foreach (var path in Paths())
        {
            try
            {
                found.Add(await InspectAsync(path));
            }
            catch (Exception closed) when (closed is Refusal or IOException)
            {
                // Skip a LUN that is in use or does not respond.
            }
        }
        return found.Where(lun => lun.Holds is null && lun.SizeBytes >= DomainLimits.SmallestLunBytes).ToList() switch
        {
            [var only] => only,
            [] => throw Refusal.NotFound(
                $"no empty LUN of at least {SizeText.Format(DomainLimits.SmallestLunBytes)} is connected to this host. "
                + $"{(found.Count == 0 ? "Map one to it, and connect (iscsiadm, nvme connect)" : $"Found: {Describe(found)}")}. Or specify "
                + "one with --lun."),
            var several => throw Refusal.Conflict($"several LUNs are possible: {Describe(several)}. Choose one with --lun."),
        };
    }

    /// <exception cref="Refusal">The LUN cannot be opened, or is in use.</exception>
    public static async Task<LunCandidate> InspectAsync(string path, int? sectorSize = null)
    {
        using var lun = LunAccess.OpenLun(path, readOnly: true, sectorSize);
        DeviceOpening.RefuseUsed(lun.Path);
        var signatures = await DeviceProbe.ProbeAsync(lun.Metadata);
        return new LunCandidate(path, lun.SizeBytes,
            signatures.Count > 0 ? string.Join(", ", signatures) : await IsBlankAsync(lun.Metadata) ? null : "unrecognized data");
    }

    /// <summary>
    /// Checks for zeros, because some data has no known signature: a raw database, an encrypted disk, a foreign file system.
    /// </summary>
    static async Task<bool> IsBlankAsync(IPvArea lun)
    {
        var part = new byte[Math.Min(ProbeBytes, lun.SizeBytes / lun.SectorSize * lun.SectorSize)];
        foreach (var offset in (long[])[0, lun.SizeBytes / lun.SectorSize * lun.SectorSize - part.Length])
        {
            await lun.ReadAsync(offset, part);
            if (part.AsSpan().ContainsAnyExcept((byte)0))
            {
                return false;
            }
        }
        return true;
    }

    internal IEnumerable<string> Paths()
    {
        foreach (var device in Sysfs.BlockDevices(sysfs))
        {
            if (Sysfs.MultipathWwid(device) is not null)
            {
                yield return Sysfs.MapperPath(device);
            }
            else if (!IsUsed(device) && IsShared(device))
            {
                yield return "/dev/" + Path.GetFileName(device);
            }
        }
    }

    static bool IsShared(string device)
    {
        var place = Directory.ResolveLinkTarget(device, returnFinalTarget: true)?.FullName ?? device;
        return shared.Any(word => place.Contains(word, StringComparison.Ordinal)) || NvmeMultipath.Find(device) is not null;
    }

    /// <summary>Whether a disk has partitions, or is held by another device, such as a multipath map.</summary>
    static bool IsUsed(string device) =>
        Directory.Exists($"{device}/holders") && Directory.EnumerateFileSystemEntries($"{device}/holders").Any()
        || Directory.EnumerateDirectories(device).Any(part => File.Exists($"{part}/partition"));

    static string Describe(IEnumerable<LunCandidate> luns) =>
        string.Join("; ", luns.Select(lun => $"{lun.Path}, {SizeText.Format(lun.SizeBytes)}, {lun.Holds ?? "empty"}"));
}
