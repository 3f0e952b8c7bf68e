using System.IO.Enumeration;

namespace OvirtSpm.Api.Health;

/// <summary>Automatic backups that have failed, are overdue, or do not cover a running guest.</summary>
static class BackupProblems
{
    const string Rerun = "systemctl start spm-backup";

    public static IEnumerable<ProblemReply> Of(PoolState pool)
    {
        // A host that is away may have the newest backup of any disk.
        if (pool.Disks is not { } disks || pool.IsIncomplete)
        {
            return Failed(pool);
        }
        var newest = NewestBackups(pool, disks);
        return newest.Count == 0 ? Failed(pool) : [.. Failed(pool), .. Overdue(pool, disks, newest), .. Missing(pool, disks, newest)];
    }

    static IEnumerable<ProblemReply> Failed(PoolState pool) =>
        from report in pool.Reports
        from run in report.BackupRuns
        where run.Error is not null && IsRecent(run, pool)
        let title = $"a backup on '{report.Status.Name}' has failed"
        select new ProblemReply(
            ProblemCode.BackupFailed, Severity.Warning, title,
            $"the automatic backup on '{report.Status.Name}' failed at {Words.Time(run.Ended!.Value)}: {pool.Names.Apply(run.Error!)}",
            "journalctl -u spm-backup") { Hosts = [report.Status.Name] };

    static bool IsRecent(BackupRunReply run, PoolState pool) => pool.Now - run.Ended < BackupRunReply.Period;

    /// <returns>The newest backup of each disk that has one, by its top volume, with the host that knows it.</returns>
    static Dictionary<string, (BackupAgeReply Age, string Host)> NewestBackups(PoolState pool, DiskIndex disks)
    {
        var ages = pool.Reports.SelectMany(report => report.Backups, (report, age) => (Age: age, Host: report.Status.Name))
            .OrderBy(one => one.Age.NeverSucceeded == true).ThenByDescending(one => one.Age.Since).ToLookup(one => one.Age.Disk.Image);
        Dictionary<string, (BackupAgeReply, string)> newest = [];
        foreach (var tops in disks.Tops.Where(VolumePart.IsTop).GroupBy(top => top.Image))
        {
            foreach (var top in tops)
            {
                // A disk that has its image to itself is recognized after a rename.
                var own = ages[top.Image].Where(one => one.Age.Disk.Alias == top.Alias || tops.Count() == 1).ToList();
                if (own is [var first, ..])
                {
                    newest[top.Volume] = first;
                }
            }
        }
        return newest;
    }

    static IEnumerable<ProblemReply> Overdue(PoolState pool, DiskIndex disks, Dictionary<string, (BackupAgeReply Age, string Host)> newest)
    {
        var guests = pool.Reports.SelectMany(report => report.Guests)
            .SelectMany(guest => guest.Disks, (guest, disk) => (disk.Volume, guest.Name))
            .ToLookup(one => one.Volume, one => one.Name);
        var patterns = ExcludedPatterns(pool);
        var overdue = newest.Where(one => (pool.Now - one.Value.Age.Since).Duration() > BackupRunReply.Period)
            .Where(one => !IsExcluded(disks.Find(one.Key)!, guests[one.Key], patterns)).ToList();
        if (overdue is [])
        {
            yield break;
        }
        var names = overdue.ConvertAll(one => DiskIndex.NameOf(disks.Find(one.Key)!));
        List<string> hosts = [.. overdue.Select(one => one.Value.Host).Distinct()];
        var since = Words.Time(overdue.Max(one => one.Value.Age.Since));
        yield return new(ProblemCode.BackupOverdue, Severity.Warning, "a backup is overdue",
            $"there is no backup of {Words.Named("disk", names)} since {since}. Check the nightly backup on {Words.Names(hosts)}", Rerun)
        {
            Hosts = hosts, Disks = names, Guests = [.. overdue.SelectMany(one => guests[one.Key]).Distinct()],
        };
    }

    static IEnumerable<ProblemReply> Missing(PoolState pool, DiskIndex disks, Dictionary<string, (BackupAgeReply Age, string Host)> newest)
    {
        var patterns = ExcludedPatterns(pool);
        foreach (var report in pool.Reports.Where(report => !WillBackUpAll(report, pool)))
        {
            var readOnly = report.Status.Active.Where(active => active.ReadOnly).Select(active => active.Volume).ToHashSet();
            var uncovered = (
                from guest in report.Guests
                from top in guest.Disks.Select(disk => disks.Find(disk.Volume)).OfType<VolumeReply>()
                where !newest.ContainsKey(top.Volume) && !readOnly.Contains(top.Volume) && !IsExcluded(top, [guest.Name], patterns)
                select (Guest: guest.Name, Disk: DiskIndex.NameOf(top))).ToList();
            if (uncovered is [])
            {
                continue;
            }
            var host = report.Status.Name;
            List<string> guests = [.. uncovered.Select(one => one.Guest).Distinct()];
            yield return new(ProblemCode.BackupMissing, Severity.Warning, $"guests on '{host}' have no backup",
                $"the pool has automatic backups, but none of {Words.Named("guest", guests)} on '{host}'. Enable the nightly backup there",
                "systemctl enable --now spm-backup.timer")
            {
                Hosts = [host], Guests = guests, Disks = [.. uncovered.Select(one => one.Disk).Distinct()],
            };
        }
    }

    /// <summary>The host's next run will cover a new guest. Releases before 1.3.0 record backups, but no runs.</summary>
    static bool WillBackUpAll(HostReport report, PoolState pool) =>
        report.BackupRuns is [] ? report.Backups is not []
            : report.BackupRuns.Any(run => run.Selection == BackupRunReply.All && IsRecent(run, pool));

    static List<string> ExcludedPatterns(PoolState pool) =>
        [.. pool.Reports.SelectMany(report => report.BackupRuns).SelectMany(run => run.Excluded ?? []).Distinct()];

    static bool IsExcluded(VolumeReply top, IEnumerable<string> guests, List<string> patterns)
    {
        string?[] names = [top.Alias, top.Volume, top.Disk, .. guests];
        return patterns.Exists(pattern => names.Any(name => FileSystemName.MatchesSimpleExpression(pattern, name, ignoreCase: false)));
    }
}
