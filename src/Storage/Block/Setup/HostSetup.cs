using System.Text;
using System.Text.RegularExpressions;
using OvirtSpm.LvmMetadata.Text;

namespace OvirtSpm.Storage.Block.Setup;

/// <summary>
/// Computes the change to <c>lvmlocal.conf</c> that hides a pool's LUNs from this host's lvm2, or that undoes it. Performs no I/O.
/// </summary>
/// <remarks>
/// One setting suffices: a device that <c>global_filter</c> rejects is not scanned, autoactivated or used by any command. lvm2 merges the
/// sections of its files, and lvmlocal.conf takes precedence (observed with 2.03.16).
/// </remarks>
static partial class HostSetup
{
    const string Filter = "devices/global_filter";

    const string Initramfs = "the host's own volume groups are found as before. An initramfs has its own copy of these files, "
        + "which matters only if it activates a volume group (dracut -f, update-initramfs -u).";

    /// <exception cref="Refusal">The existing configuration cannot be parsed, or conflicts with the filter.</exception>
    public static HostPlan Plan(HostFiles files, IReadOnlyList<HostLun> luns)
    {
        var block = LocalBlock.Find(files.Local);
        var (conf, local) = (Read("lvm.conf", files.Conf ?? []), Read("lvmlocal.conf", Encoding.Latin1.GetBytes(block.Rest)));
        if (files.DevicesFile is { } devices && UsesDevicesFile(conf, local, files.Conf ?? []))
        {
            RefuseListed(Encoding.Latin1.GetString(devices), luns);
            return new HostPlan.Nothing(
                "lvm2 opens only the devices in its devices file (devices/use_devicesfile = 1), and none of the LUNs is listed there");
        }
        if (local.Find(Filter) is { } own)
        {
            return luns.All(lun => DeviceFilter.Evaluate(own, lun.Names).Rejected)
                ? new HostPlan.Nothing($"lvmlocal.conf already rejects them in its own {Filter}")
                : throw Refusal.Conflict($"lvmlocal.conf has its own {Filter}, which is not replaced. Insert these before its patterns: "
                    + $"{string.Join(", ", luns.SelectMany(Wanted).Select(pattern => $"\"{pattern}\""))}.");
        }
        var others = conf.Find(Filter) ?? [];
        if (block.Lines.Count == 0 && luns.All(lun => DeviceFilter.Evaluate(others, lun.Names).Rejected))
        {
            return new HostPlan.Nothing($"{Filter} in lvm.conf already rejects them");
        }
        // Skip LUNs that are already rejected. One rejected name suffices, and udev adds another name once a LUN has a PV label.
        var open = luns.Where(lun => !DeviceFilter.Evaluate([.. block.Patterns, .. others], lun.Names).Rejected);
        List<string> ours = [.. block.Patterns.Concat(open.SelectMany(Wanted)).Distinct().Order(StringComparer.Ordinal)];
        foreach (var lun in luns)
        {
            if (DeviceFilter.Evaluate([.. ours, .. others], lun.Names) is { Rejected: false } judged)
            {
                throw Refusal.Conflict($"{lun.Path} would remain visible to lvm2: its name {judged.AcceptedName} is accepted by "
                    + $"'{judged.AcceptedBy}' in {Filter} of lvm.conf, and one accepted name is enough. Remove or narrow that pattern; "
                    + "lvm2 accepts a device that matches no pattern anyway.");
            }
        }
        var next = block.With(ours, others);
        return next.Text == block.Text
            ? new HostPlan.Nothing("lvmlocal.conf is already up to date")
            : new HostPlan.Change(Encoding.Latin1.GetBytes(next.Text), block.Lines, next.Lines, [Initramfs]);
    }

    public static HostPlan Undo(HostFiles files)
    {
        var block = LocalBlock.Find(files.Local);
        return block.Lines.Count == 0
            ? new HostPlan.Nothing("lvmlocal.conf has no lines from 'spm host setup'")
            : new HostPlan.Change(block.Rest.Length == 0 ? null : Encoding.Latin1.GetBytes(block.Rest), block.Lines, [], []);
    }

    static IEnumerable<string> Wanted(HostLun lun) => lun.Stable.Where(DeviceFilter.CanBeNamed).Select(DeviceFilter.Rejecting) is var patterns && patterns.Any()
        ? patterns
        : throw Refusal.Conflict($"{lun.Path} has no persistent name: after a reboot it may be a different disk, "
            + "possibly one that this host boots from. Specify it as /dev/mapper/… or /dev/disk/by-id/….");

    static LvmSettings Read(string name, byte[] text) =>
        LvmSettings.TryParse(text, out var settings) is { } problem ? throw Refusal.Conflict(
            $"{name} cannot be read ({problem}); nothing was changed. lvmconfig --validate shows what lvm2 reports.") : settings;

    static void RefuseListed(string devices, IReadOnlyList<HostLun> luns)
    {
        var words = devices.Split([' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries).ToHashSet(StringComparer.Ordinal);
        foreach (var lun in luns)
        {
            var isListedByUuid = lun.PvUuid is { } uuid && words.Contains($"PVID={uuid}");
            var isListedByName = lun.Names.Any(name => words.Contains($"IDNAME={name}") || words.Contains($"DEVNAME={name}"));
            if (isListedByUuid || isListedByName)
            {
                throw Refusal.Conflict($"{lun.Path} is in lvm2's devices file, so lvm2 opens it regardless of any filter. Remove it: "
                    + $"lvmdevices --deldev {Shell.Word(lun.Path)}");
            }
        }
    }

    /// <remarks>
    /// With a devices file, lvm2 ignores filters and warns about them. The default is compiled in, and the stock lvm.conf shows it in a
    /// comment.
    /// </remarks>
    static bool UsesDevicesFile(LvmSettings conf, LvmSettings local, byte[] text)
    {
        const string Name = "devices/use_devicesfile";
        var setting = (local.Find(Name) ?? conf.Find(Name))?.FirstOrDefault()
            ?? (BuiltIn().Match(Encoding.Latin1.GetString(text)) is { Success: true } shown ? shown.Groups[1].Value : null);
        return setting is null
            ? throw Refusal.Conflict("this host has a devices file, but lvm.conf does not specify whether lvm2 uses it. "
                + $"Set {Name} = 1 or 0 in lvm.conf ('lvmconfig --typeconfig full {Shell.Word(Name)}' shows the current value), "
                + "then try again.")
            : setting != "0";
    }

    [GeneratedRegex(@"^[ \t]*#[ \t]*use_devicesfile[ \t]*=[ \t]*([01])[ \t]*\r?$", RegexOptions.Multiline | RegexOptions.CultureInvariant)]
    private static partial Regex BuiltIn();
}
