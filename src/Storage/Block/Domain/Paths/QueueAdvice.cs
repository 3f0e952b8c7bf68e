namespace OvirtSpm.Storage.Block.Domain.Paths;

/// <summary>Checks that multipath queues I/O without a path for about as long as the lease lasts, which is 8 T.</summary>
/// <remarks>
/// With a shorter limit, an outage that the lease would have survived fails I/O, pauses guests and costs this host the SPM role. With a
/// longer one, writes are still queued after the lease has expired and another host may have taken over, and they land when a path returns.
/// </remarks>
static class QueueAdvice
{
    /// <returns>Null when all is well, or nothing is known.</returns>
    public static string? For(MultipathMap map, QueueLimit limit, LeaseTiming timing) => limit switch
    {
        QueueLimit.Forever =>
            $"{map.Name} queues I/O indefinitely when it has no path: requests outlast the lease ({timing.Expiry.TotalSeconds:0} s) and " +
            $"reach the storage when a path returns, and the processes that issued them cannot be killed. {Remedy(map, timing)}",
        QueueLimit.For { Time: var time } when time > timing.Expiry =>
            $"{map.Name} queues I/O for {time.TotalSeconds:0} s when it has no path, longer than the lease lasts " +
            $"({timing.Expiry.TotalSeconds:0} s): a queued write may then reach the storage after another host has become SPM. " +
            $"{Remedy(map, timing)}",
        QueueLimit.For { Time: var time } when time < timing.Expiry / 2 =>
            $"{map.Name} queues I/O for only {time.TotalSeconds:0} s when it has no path: even an outage shorter than the lease " +
            $"({timing.Expiry.TotalSeconds:0} s) pauses guests and costs this host the SPM role. {Remedy(map, timing)}",
        QueueLimit.None =>
            $"{map.Name} fails I/O immediately when it has no path: even an outage shorter than the lease " +
            $"({timing.Expiry.TotalSeconds:0} s) pauses guests and costs this host the SPM role. {Remedy(map, timing)}",
        _ when map.IsRemovedInOutage =>
            $"the kernel removes {map.Name} after a long outage, and guests then cannot continue when it returns. {Remedy(map, timing)}",
        _ => null,
    };

    /// <returns>Null unless a path stands by.</returns>
    public static string? ForStandby(MultipathMap map)
    {
        var standby = map.Paths.Where(path => path.IsStandby).Select(path => path.Name).ToList();
        return standby is [] ? null
            : $"{standby.Count} of {map.Paths.Count} paths to {map.Name} only stand by ({string.Join(", ", standby)}). If the others fail "
            + "and the array does not fail over, I/O is queued beyond fast_io_fail_tmo, and only the watchdog keeps a write from "
            + "outlasting the lease. Connect at least two paths to the controller that serves the namespace";
    }

    static string Remedy(MultipathMap map, LeaseTiming timing)
    {
        var seconds = (int)timing.Expiry.TotalSeconds;
        if (map.NvmeLimit is not null)
        {
            var controllers = string.Join(", ", map.Paths.Select(path => path.Name));
            return $"For each of its controllers ({controllers}), write {seconds} to fast_io_fail_tmo and -1 to ctrl_loss_tmo in "
                + "/sys/class/nvme/CONTROLLER. The manual's page on LUNs has a udev rule for that.";
        }
        return $"Set no_path_retry × polling_interval to {seconds} s in /etc/multipath.conf, then run 'multipathd reconfigure'. "
            + $"With polling_interval 5, put 'no_path_retry {Math.Max(1, seconds / 5)}' on a line of its own in an entry for "
            + $"'wwid {map.Wwid}' in the section 'multipaths'.";
    }
}
