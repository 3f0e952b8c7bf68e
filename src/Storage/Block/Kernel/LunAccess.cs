using OvirtSpm.Linux;
using OvirtSpm.Node.Kinds;
using OvirtSpm.Node.Startup;
using OvirtSpm.Storage.Block.Setup;

namespace OvirtSpm.Storage.Block.Kernel;

/// <summary>Finds and opens LUNs.</summary>
static class LunAccess
{
    /// <param name="path">The path of a device or an image file, or <c>wwid:</c> followed by the LUN's WWID.</param>
    /// <param name="devices">Where to search for the domain's other devices, in addition to the paths recorded in the metadata.</param>
    public static ILun OpenLun(string path, bool readOnly, int? sectorSize = null, long minimumBytes = 0, IReadOnlyList<string>? devices = null)
    {
        DomainAddress.RefuseDirectory(path, "has no LUN, and this command needs one");
        var byWwid = new LunByWwid();
        var first = byWwid.PathOf(path);
        LuksDevices.RefuseOpened(first);
        if (!File.Exists(first) && LuksDevices.WhyAbsentAsync(first).GetAwaiter().GetResult() is { } locked)
        {
            throw Refusal.Conflict($"{locked}.");
        }
        IReadOnlyList<string> others = [.. (devices ?? []).Concat(KnownDevices).Select(byWwid.PathOf)];
        var finder = new DeviceFinder(others, first, readOnly, sectorSize, ThisHost.BootClock);
        return new LunSet(Lun.Open(first, readOnly, sectorSize, minimumBytes), finder, ThisHost.BootClock);
    }

    /// <summary>The search paths from the environment, which also serve commands without a <c>--device</c> option.</summary>
    static string[] KnownDevices => Environment.GetEnvironmentVariable("SPM_DEVICES")?.Split(':', StringSplitOptions.RemoveEmptyEntries) ?? [];

    /// <summary>Resolves a path or <c>wwid:NAME</c> to an absolute device path on this host.</summary>
    /// <exception cref="Refusal">No device has that name, or several have.</exception>
    public static string PathOf(string given) => Path.GetFullPath(new LunByWwid().PathOf(given));

    /// <summary>A persistent name for configuration files. Kernel names such as sdb depend on the order of discovery.</summary>
    public static string StableNameOf(string given) =>
        new LunByWwid().NameOf(given) ?? LvmFolder.NamesOf(given).Stable.FirstOrDefault(Path.GetFullPath(given));

    /// <exception cref="Refusal">This host uses the LUN for something else.</exception>
    public static void RefuseUsed(string path) => DeviceOpening.RefuseUsed(path);

    /// <inheritdoc cref="RefuseUsed"/>
    public static DomainCreator Creator(ILun lun)
    {
        RefuseUsed(lun.Path);
        return new DomainCreator(lun, ThisHost.BootClock, ThisHost.Choice, Environment.MachineName);
    }
}
