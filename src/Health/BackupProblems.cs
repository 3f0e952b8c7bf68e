namespace OvirtSpm.Health;

/// <summary>Automatic backups that have failed, are overdue, or do not cover a running guest.</summary>
static class BackupProblems
{
    const string Rerun = "systemctl start spm-backup", Configure = "systemctl edit spm-backup.service";

    /// <summary>Otherwise the next nightly run on any host expects the disk's backups again.</summary>
    const string Exclude = "add 'OPTIONS=--exclude=NAME' to the nightly backup on every host";

    public static IEnumerable<ProblemReply> Of(PoolState pool)
    {
        if (pool.Disks is not { } disks || pool.IsIncomplete)
        {
            return Failed(pool);
        }
        var newest = NewestBackups(pool, disks);
        if (newest.Count == 0)
        {
            return Failed(pool);
        }
        IEnumerable<ProblemReply> lacking = [.. Overdue(pool, disks, newest), .. Missing(pool, disks, newest)];
        if (RecentlyAbsent(pool) is [_, ..] absent)
        {
            lacking = lacking.Select(problem => problem with
            {
                Severity = Severity.Note, Text = $"unless the absent {Words.Named("host", absent)} took a backup, {problem.Text}",
            });
        }
        return [.. Failed(pool), .. lacking];
    }

    /// <summary>A host that is away may have the newest backup of any disk.</summary>
    public static bool AreUncertain(PoolState pool) => pool.IsIncomplete || RecentlyAbsent(pool) is not [];

    /// <summary>The backups of a host that has been away for longer would be overdue anyway.</summary>
    static List<string> RecentlyAbsent(PoolState pool) =>
        [.. pool.Absent.Where(host => host.SinceSeconds < BackupRunReply.Period.TotalSeconds).Select(host => host.Name)];

    static IEnumerable<ProblemReply> Failed(PoolState pool) =>
        from report in pool.Reports
        from run in report.BackupRuns
        where run.Error is not null && IsRecent(run, pool)
        let title = $"a backup on '{report.Status.Name}' has failed"
        let error = pool.Names.Apply(run.Error!)
        let details = MayBeReplaced(run, report) ? $"{error.TrimEnd('.')}. If that job was given up, run 'spm backup forget --all'" : error
        select new ProblemReply(
            ProblemCode.BackupFailed, Severity.Warning, title,
            $"the automatic backup on '{report.Status.Name}' failed at {Words.Time(run.Ended!.Value)}: {details}",
            "journalctl -u spm-backup") { Hosts = [report.Status.Name] };

    static bool MayBeReplaced(BackupRunReply failed, HostReport report) =>
        report.BackupRuns.Any(run => run.Error is null && run.Ended > failed.Ended);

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
        var users = (
            from report in pool.Reports
            from guest in report.Guests
            from disk in guest.Disks
            select (disk.Volume, Guest: guest.Name, Host: report.Status.Name)).ToLookup(one => one.Volume);
        var exclusions = new BackupExclusions(pool);
        var overdue = newest.Where(one => (pool.Now - one.Value.Age.Since).Duration() > BackupRunReply.Period)
            .Where(one => !exclusions.Cover(disks.Find(one.Key)!, users[one.Key].Select(user => user.Guest), one.Value.Age)).ToList();
        if (overdue is [])
        {
            yield break;
        }
        var names = overdue.ConvertAll(one => DiskIndex.NameOf(disks.Find(one.Key)!));
        // The next backup is due where the disk's guest runs now.
        List<string> hosts = [.. overdue.Select(one => users[one.Key].Select(user => user.Host).FirstOrDefault(one.Value.Host)).Distinct()];
        var since = Words.Time(overdue.Max(one => one.Value.Age.Since));
        var isSetUp = pool.Reports.Exists(report => hosts.Contains(report.Status.Name) && HasNightlyBackup(report));
        var remedy = isSetUp ? $"Check the nightly backup on {Words.Names(hosts)}" : SetUp(pool, Words.Names(hosts));
        var forget = string.Join(' ', names.Take(Words.MostNames).Select(name => Shell.Word(name)).Prepend("spm backup forget"));
        var first = pool.Reports.Exists(HasNightlyBackup) ? $"{Exclude}, and " : "";
        yield return new(ProblemCode.BackupOverdue, Severity.Warning, "a backup is overdue",
            $"there is no backup of {Words.Named("disk", names)} since {since}. {remedy}. If none is needed, {first}run '{forget}'",
            isSetUp ? Rerun : Configure)
        {
            Hosts = hosts, Disks = names, Guests = [.. overdue.SelectMany(one => users[one.Key], (_, user) => user.Guest).Distinct()],
        };
    }

    static IEnumerable<ProblemReply> Missing(PoolState pool, DiskIndex disks, Dictionary<string, (BackupAgeReply Age, string Host)> newest)
    {
        // Backups of single disks do not show that all guests are meant to have one.
        if (!pool.Reports.Exists(HasNightlyBackup))
        {
            yield break;
        }
        var exclusions = new BackupExclusions(pool);
        foreach (var report in pool.Reports.Where(report => !WillBackUpAll(report, pool)))
        {
            var readOnly = report.Status.Active.Where(active => active.ReadOnly).Select(active => active.Volume).ToHashSet();
            var uncovered = (
                from guest in report.Guests
                from top in guest.Disks.Select(disk => disks.Find(disk.Volume)).OfType<VolumeReply>()
                where !newest.ContainsKey(top.Volume) && !readOnly.Contains(top.Volume) && !exclusions.Cover(top, [guest.Name], null)
                select (Guest: guest.Name, Disk: DiskIndex.NameOf(top))).ToList();
            if (uncovered is [])
            {
                continue;
            }
            var host = report.Status.Name;
            List<string> guests = [.. uncovered.Select(one => one.Guest).Distinct()];
            yield return new(ProblemCode.BackupMissing, Severity.Warning, $"guests on '{host}' have no backup",
                $"the pool has automatic backups, but none of {Words.Named("guest", guests)} on '{host}'. {SetUp(pool, $"'{host}'")}. "
                + $"If a guest needs none, {Exclude}. If the pool needs none any more, run 'spm backup forget --all'",
                Configure)
            {
                Hosts = [host], Guests = guests, Disks = [.. uncovered.Select(one => one.Disk).Distinct()],
            };
        }
    }

    static string SetUp(PoolState pool, string hosts)
    {
        var last = pool.Reports.SelectMany(report => report.BackupRuns).Where(run => run.HasSucceeded == true).MaxBy(run => run.Ended);
        return $"Set up the nightly backup on {hosts}: set DIRECTORY{(last is null ? "" : $" to {last.Directory}")} with '{Configure}', "
            + $"take the first backup with '{Rerun}', and run 'systemctl enable --now spm-backup.timer'";
    }

    static bool HasNightlyBackup(HostReport report) => report.BackupRuns.Any(run => run.Selection == BackupRunReply.All);

    /// <summary>The host's next run will cover a new guest.</summary>
    static bool WillBackUpAll(HostReport report, PoolState pool) =>
        report.BackupRuns.Any(run => run.Selection == BackupRunReply.All && IsRecent(run, pool));
}
