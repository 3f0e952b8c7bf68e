using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Health;

namespace OvirtSpm.Api.Web;

/// <summary>Combines the hosts' reports into the rows of the web UI.</summary>
static class PoolPicture
{
    const int ShownFinishedTasks = 20;

    public static void Draw(LiveRows rows, PoolState pool, IReadOnlyDictionary<int, HostLoadReply?> loads)
    {
        var (own, hosts) = (pool.Own.Status, pool.Hosts);
        var reports = pool.Reports.OrderBy(report => report.Status.HostId).ToList();
        // The last answer of a former SPM may be a few seconds old.
        var spm = reports.Where(report => report.Leads).MaxBy(report => report.Status.Epoch)?.Status;
        rows.Put("health", ProblemList.Of(pool));
        rows.Put("hosts", hosts.Where(host => OfflineHostIds.IsListed(host) && !HostRemoval.IsHolder(host.Name)).Select(host =>
            ($"{host.HostId}", (object)HostRow.Of(host, pool, loads.GetValueOrDefault(host.HostId)))));
        if (pool.Disks is not null)
        {
            rows.Put("guests", GuestVerdict.AllOf(pool).Select(guest =>
                (guest.Unregistered == true ? $"{guest.Host}/{guest.Name}" : $"{guest.Uuid}", (object)guest)));
        }
        rows.Put("disks", Disks(reports));
        rows.Put("latency", LatencyRow.Of(reports.SelectMany(report => report.Guests)));
        rows.Put("tasks", Tasks(reports, pool.Names));
        rows.Put("backups", Backups(reports));
        rows.Put("space", spm?.Space is not { } space ? []
            : [("", space with { BytesPerSecond = Rounded(space.BytesPerSecond), SecondsToFull = Rounded(space.SecondsToFull) })]);
        // The page shows nothing before it has this row, so it comes last.
        rows.Put("node", new NodeRow(own.Domain, own.Name, spm?.Name, own.Kind, IsCurrent: pool.Unread.Count == 0));
    }

    static List<TaskRow> Tasks(List<HostReport> reports, VolumeNames names)
    {
        var whole = TaskList.WithoutSteps([.. reports.SelectMany(report => report.Tasks)]);
        var tasks = TaskList.InOrder(whole).DistinctBy(task => task.Task).ToList();
        return [.. tasks.Take(tasks.Count(task => !task.HasEnded) + ShownFinishedTasks).Select(task => new TaskRow(
            task.Task, TaskList.KindOf(task), TaskList.SubjectOf(task, names), task.State, Math.Round(task.Progress, 3), task.CanCancel,
            task.Error is { } error ? names.Apply(error, isPast: true) : null, task.Guest?.Waits ?? task.Details?.Waits,
            task.Started, task.Ended, task.Volume))];
    }

    /// <summary>The newest backup of each disk, whichever host made it.</summary>
    static IEnumerable<(string, object)> Backups(List<HostReport> reports) => reports.SelectMany(report => report.Backups)
        .OrderBy(age => age.NeverSucceeded == true).ThenByDescending(age => age.Since).DistinctBy(age => age.Disk)
        .Select(age => (BackupRow.KeyOf(age.Disk), (object)new BackupRow(age.Since, age.NeverSucceeded)));

    /// <summary>
    /// The current sizes of active disks, from the hosts that serve them. The volume list is read from the LUN less often.
    /// </summary>
    static IEnumerable<(string, object)> Disks(List<HostReport> reports)
    {
        var disks = new Dictionary<string, DiskRow>();
        foreach (var report in reports)
        {
            foreach (var active in report.Status.Active.Where(active => !active.ReadOnly))
            {
                disks[active.Volume] = new DiskRow(active.AllocatedBytes, active.HeldWrites > 0 ? active.HeldWrites : null);
            }
            foreach (var disk in report.Guests.SelectMany(guest => guest.Disks))
            {
                var known = disks.GetValueOrDefault(disk.Volume);
                var allocated = disk.HighestWrittenBytes is null ? known?.Allocated : Math.Max(disk.AllocatedBytes, known?.Allocated ?? 0);
                disks[disk.Volume] = new DiskRow(allocated, known?.Held);
            }
        }
        return disks.Select(disk => (disk.Key, (object)disk.Value));
    }

    /// <summary>Rounds to two significant digits, so that small fluctuations do not cause an update every second.</summary>
    static double? Rounded(double? value) => value is { } exact && exact > 0 && Math.Pow(10, Math.Floor(Math.Log10(exact)) - 1) is var unit ? Math.Round(exact / unit) * unit : value;
}

/// <param name="IsCurrent">False while a reading fails or hangs, so that some rows are old or missing.</param>
sealed record NodeRow(string Domain, string Name, string? Spm, string Kind, bool IsCurrent);

/// <param name="Held">Writes that wait for space.</param>
sealed record DiskRow(long? Allocated, long? Held);

sealed record TaskRow(
    string Id, string Kind, string Subject, string State, double Progress, bool CanCancel, string? Error, string? Waits,
    DateTimeOffset? Started, DateTimeOffset? Ended, string Volume);

sealed record BackupRow(DateTimeOffset Since, bool? NeverSucceeded)
{
    public static string KeyOf(BackedUpDisk disk) => $"{disk.Image}/{disk.Alias}";
}
