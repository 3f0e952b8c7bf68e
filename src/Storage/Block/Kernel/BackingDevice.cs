using System.Globalization;
using OvirtSpm.Linux;
using OvirtSpm.Storage.Block.Domain.Encryption;

namespace OvirtSpm.Storage.Block.Kernel;

/// <summary>A device of a domain with the LUN below it, from sysfs alone. Without dm-crypt, the two are the same.</summary>
/// <remarks>
/// The device determines the size, the sectors and the discards. The LUN has the identity, the paths and the queueing limit. cryptsetup
/// marks its maps by their UUIDs, which can be read without the tables. A table may contain the key.
/// <code>
/// CRYPT-LUKS2-uuid-pool                   the device of the domain
///   CRYPT-SUBDEV-uuid-pool-overlay        during a re-encryption on this host
///   CRYPT-INTEGRITY-uuid-pool_dif         with --integrity; later versions mark it as SUBDEV, too
///     mpath-3600…                         the LUN
/// </code>
/// </remarks>
/// <param name="top">The device's sysfs directory.</param>
sealed class BackingDevice(string top, string sysfs = "/sys")
{
    public const string CryptPrefix = "CRYPT-";

    /// <summary>A generous limit, since the tree can change while it is read.</summary>
    const int Deepest = 8;

    const int SysfsSectorBytes = 512;

    /// <summary>The sysfs directory of the LUN.</summary>
    public string Lun => Layers[^1];

    public bool IsEncrypted => Layers.Count > 1;

    public string LunPath => Sysfs.DevicePath(Lun);

    /// <summary>The path of the dm-crypt device that has opened this one; null if there is none.</summary>
    public string? OpenedAs
    {
        get
        {
            var above = Chain("holders", (_, holder) => IsCrypt(holder));
            return above.Count > 1 ? Sysfs.DevicePath(above[^1]) : null;
        }
    }

    /// <summary>Null unless the device is encrypted. It lacks what only the LUKS header tells.</summary>
    public CryptLayer? Crypt => !IsEncrypted ? null : new(NameOf(top), UuidOf(top).Split('-')[1], LunPath)
    {
        Uuid = UuidOf(top).Split('-') is [_, "LUKS1" or "LUKS2", var text, ..] && Guid.TryParse(text, out var uuid) ? uuid : null,
        SectorBytes = (int)Limit(top, "logical_block_size"),
        LunSectorBytes = (int)Limit(Lun, "logical_block_size"),
        SizeBytes = Number($"{top}/size") * SysfsSectorBytes,
        LunSizeBytes = Number($"{Lun}/size") * SysfsSectorBytes,
        DropsDiscards = Limit(top, "discard_max_bytes") == 0 && Limit(Lun, "discard_max_bytes") > 0,
        BypassedMap = new LunByWwid(sysfs).MapBeside(Lun),
        HasIntegrity = HasHelper("_dif"),
        IsReencrypting = HasHelper("-overlay"),
    };

    /// <summary>The device, cryptsetup's maps below it, and the LUN.</summary>
    List<string> Layers => field ??= Chain("slaves", (above, _) => IsCrypt(above));

    /// <param name="path">Any path. One that is not a block device has no layers and no attributes.</param>
    public static BackingDevice Of(string path, string sysfs = "/sys") => new(Sysfs.DirectoryOf(path, sysfs), sysfs);

    /// <summary>Follows the links of one direction from the device, for as long as each step is accepted.</summary>
    List<string> Chain(string direction, Func<string, string, bool> accepts)
    {
        List<string> chain = [top];
        while (chain.Count < Deepest && Sysfs.Linked(chain[^1], direction, sysfs).Find(one => accepts(chain[^1], one)) is { } next)
        {
            chain.Add(next);
        }
        return chain;
    }

    bool HasHelper(string suffix) =>
        Layers.Skip(1).Any(layer => IsCrypt(layer) && UuidOf(layer).EndsWith(suffix, StringComparison.Ordinal));

    static bool IsCrypt(string device) => UuidOf(device).StartsWith(CryptPrefix, StringComparison.Ordinal);

    static string UuidOf(string device) => Sysfs.Text($"{device}/dm/uuid") ?? "";

    static string NameOf(string device) => Sysfs.Text($"{device}/dm/name") ?? "";

    /// <summary>A partition uses the queue of its disk.</summary>
    static long Limit(string device, string name)
    {
        var disk = File.Exists($"{device}/partition") ? Path.GetDirectoryName(Sysfs.TargetOf(device)) : device;
        return Number($"{disk}/queue/{name}");
    }

    static long Number(string file) =>
        long.TryParse(Sysfs.Text(file), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;
}
