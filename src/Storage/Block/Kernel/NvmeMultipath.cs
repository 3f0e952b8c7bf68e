using System.Globalization;
using System.Text.RegularExpressions;
using OvirtSpm.Linux;
using OvirtSpm.Storage.Block.Domain.Paths;

namespace OvirtSpm.Storage.Block.Kernel;

/// <summary>Reads the paths to a namespace of NVMe over fabrics, which the kernel combines without device-mapper.</summary>
/// <remarks>
/// Each controller of the namespace's subsystem is a connection to the array. It is a path if it has a hidden disk for the namespace.
/// <code>
/// block/nvme0n1/device/nvme1/           state, transport, fast_io_fail_tmo, ctrl_loss_tmo
/// block/nvme0n1/device/nvme1/nvme0c1n1/ ana_state
/// </code>
/// </remarks>
static partial class NvmeMultipath
{
    /// <param name="device">The block device's sysfs directory.</param>
    /// <returns>Null unless the device is such a namespace.</returns>
    public static MultipathMap? Find(string device)
    {
        var name = Path.GetFileName(Sysfs.TargetOf(device));
        if (NamespaceName().Match(name) is not { Success: true } parts || !Directory.Exists($"{device}/device"))
        {
            return null;
        }
        var controllers = Directory.GetDirectories($"{device}/device", "nvme*").Order(StringComparer.Ordinal)
            .Where(controller => Sysfs.Text($"{controller}/transport") is not (null or "pcie"));
        var pathDisks = controllers.SelectMany(controller => Directory.GetDirectories(controller, $"nvme*c*n{parts.Groups[1].Value}"))
            .ToList();
        if (pathDisks is [])
        {
            return null;
        }
        var isServed = pathDisks.Exists(disk => IsLive(disk) && Sysfs.Text($"{disk}/ana_state") is null or "optimized" or "non-optimized");
        var paths = pathDisks.Select(disk => Describe(disk, isServed)).ToList();
        var limit = LongestOf([.. pathDisks.Select(disk => LimitOf(Path.GetDirectoryName(disk)!))]);
        var wwid = Sysfs.Text($"{device}/wwid") ?? "";
        // The kernel queues for as long as any controller is connected, even one that does not serve the namespace.
        return new MultipathMap(name, wwid, paths, Queues: limit is not QueueLimit.None || !isServed && pathDisks.Exists(IsLive))
        {
            NvmeLimit = limit,
            IsRemovedInOutage = pathDisks.Exists(disk => SecondsIn($"{Path.GetDirectoryName(disk)}/ctrl_loss_tmo") is not null),
        };
    }

    /// <param name="isServed">A controller serves the namespace. The others may stand by, which is no failure.</param>
    static LunPath Describe(string disk, bool isServed)
    {
        var controller = Path.GetFileName(Path.GetDirectoryName(disk)!);
        var access = Sysfs.Text($"{disk}/ana_state");
        var isUsable = isServed && IsLive(disk) && access != "persistent-loss";
        return new LunPath(controller, controller, isUsable, Failures: 0) { IsStandby = IsLive(disk) && access == "inaccessible" };
    }

    static bool IsLive(string disk) => Sysfs.Text($"{Path.GetDirectoryName(disk)}/state") == "live";

    /// <summary>I/O waits for a lost controller until either of its timeouts ends.</summary>
    static QueueLimit LimitOf(string controller)
    {
        var seconds = new[] { SecondsIn($"{controller}/fast_io_fail_tmo"), SecondsIn($"{controller}/ctrl_loss_tmo") }.Min();
        return seconds switch
        {
            null => new QueueLimit.Forever(),
            0 => new QueueLimit.None(),
            _ => new QueueLimit.For(TimeSpan.FromSeconds(seconds.Value)),
        };
    }

    /// <summary>I/O fails only when no controller is waited for any more.</summary>
    static QueueLimit LongestOf(List<QueueLimit> limits) => limits.Find(limit => limit is QueueLimit.Forever)
        ?? limits.OfType<QueueLimit.For>().MaxBy(limit => limit.Time) as QueueLimit ?? new QueueLimit.None();

    /// <returns>Null if the timeout is <c>off</c>.</returns>
    static int? SecondsIn(string file) =>
        int.TryParse(Sysfs.Text(file), NumberStyles.None, CultureInfo.InvariantCulture, out var seconds) ? seconds : null;

    [GeneratedRegex(@"^nvme\d+n(\d+)$")]
    private static partial Regex NamespaceName();
}
