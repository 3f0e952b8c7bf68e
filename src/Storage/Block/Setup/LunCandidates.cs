using OvirtSpm.Linux;
using OvirtSpm.LvmMetadata;
using OvirtSpm.Storage.Block.Domain.Encryption;
using OvirtSpm.Storage.Block.Kernel;

namespace OvirtSpm.Storage.Block.Setup;

/// <param name="Holds">A description of the LUN's contents; null if it is empty.</param>
sealed record LunCandidate(string Path, long SizeBytes, string? Holds)
{
    public const string Unrecognized = "unrecognized data", Locked = "encrypted with LUKS and locked";

    /// <summary>Null unless the device is encrypted.</summary>
    public CryptLayer? Crypt { get; init; }
}

/// <summary>Finds this host's LUNs that could be shared with other hosts. Writes nothing.</summary>
/// <param name="sysfs">The root of sysfs; tests pass another directory.</param>
sealed class LunCandidates(string sysfs = "/sys")
{
    /// <summary>How much of each end of a LUN is checked for data.</summary>
    public const int ProbeBytes = 1 << 20;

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
            catch (Exception closed) when (Defects.IsExpected(closed))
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
                + "one with --domain."),
            var several => throw Refusal.Conflict($"several LUNs are possible: {Describe(several)}. Choose one with --domain."),
        };
    }

    /// <exception cref="Refusal">The LUN cannot be opened, or is in use.</exception>
    public static async Task<LunCandidate> InspectAsync(string path, int? sectorSize = null)
    {
        using var lun = LunAccess.OpenLun(path, readOnly: true, sectorSize);
        DeviceOpening.RefuseUsed(lun.Path);
        var crypt = await LuksDevices.LayerOfAsync(lun.Path);
        return new LunCandidate(path, lun.SizeBytes, await ContentOfAsync(lun.Metadata, crypt)) { Crypt = crypt };
    }

    static async Task<string?> ContentOfAsync(IPvArea device, CryptLayer? crypt)
    {
        if (await LuksHeader.ReadAsync(device) is not null)
        {
            return LunCandidate.Locked;
        }
        if (await DeviceProbe.ProbeAsync(device) is [_, ..] signatures)
        {
            return string.Join(", ", signatures);
        }
        using var below = crypt?.DataOffsetBytes is null ? null : Lun.Open(crypt.Lun, readOnly: true);
        return await IsBlankAsync(device, below?.Metadata, crypt?.DataOffsetBytes ?? 0) ? null : LunCandidate.Unrecognized;
    }

    /// <summary>
    /// Checks for zeros, because some data has no known signature: a raw database, an encrypted disk, a foreign file system.
    /// </summary>
    /// <param name="below">
    /// The LUN below an encrypted device. A sector that was never written has zeros there, and dm-crypt decrypts them to noise.
    /// </param>
    /// <param name="shiftBytes">Where the device starts on that LUN.</param>
    internal static async Task<bool> IsBlankAsync(IPvArea device, IPvArea? below, long shiftBytes)
    {
        var (sector, sizeBytes) = (device.SectorSize, device.SizeBytes / device.SectorSize * device.SectorSize);
        var part = new byte[Math.Min(ProbeBytes, sizeBytes)];
        var stored = new byte[part.Length];
        foreach (var offset in (long[])[0, sizeBytes - part.Length])
        {
            await device.ReadAsync(offset, part);
            part.CopyTo(stored, 0);
            await (below?.ReadAsync(shiftBytes + offset, stored) ?? ValueTask.CompletedTask);
            if (part.Chunk(sector).Zip(stored.Chunk(sector)).Any(pair => HasData(pair.First) && HasData(pair.Second)))
            {
                return false;
            }
        }
        return true;
    }

    static bool HasData(byte[] sector) => sector.AsSpan().ContainsAnyExcept((byte)0);

    internal IEnumerable<string> Paths()
    {
        foreach (var device in Sysfs.BlockDevices(sysfs))
        {
            var isMap = Sysfs.MultipathWwid(device) is not null;
            if (new BackingDevice(device, sysfs).OpenedAs is { } opened && (isMap || IsShared(device)))
            {
                yield return opened;
            }
            else if (isMap)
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
        var place = Sysfs.TargetOf(device);
        return shared.Any(word => place.Contains(word, StringComparison.Ordinal)) || NvmeMultipath.Find(device) is not null;
    }

    /// <summary>Whether a disk has partitions, or is held by another device, such as a multipath map.</summary>
    static bool IsUsed(string device) =>
        Directory.Exists($"{device}/holders") && Directory.EnumerateFileSystemEntries($"{device}/holders").Any()
        || Directory.EnumerateDirectories(device).Any(part => File.Exists($"{part}/partition"));

    static string Describe(IEnumerable<LunCandidate> luns) =>
        string.Join("; ", luns.Select(lun => $"{lun.Path}, {SizeText.Format(lun.SizeBytes)}, {lun.Holds ?? "empty"}"));
}
