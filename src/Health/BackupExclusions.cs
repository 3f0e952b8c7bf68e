using System.IO.Enumeration;

namespace OvirtSpm.Health;

/// <summary>The <c>--exclude</c> patterns that still express what the administrator wants.</summary>
sealed class BackupExclusions(PoolState pool)
{
    /// <summary>A job that no longer runs, and that another job on its host has followed, was given up.</summary>
    readonly List<BackupRunReply> jobs =
    [
        .. from report in pool.Reports
           let nightly = report.BackupRuns.Where(run => run.Selection == BackupRunReply.All).ToList()
           from run in nightly
           where pool.Now - run.Ended < BackupRunReply.Period || run.Ended == nightly.Max(other => other.Ended)
           select run,
    ];

    /// <param name="newest">The disk's newest backup, if it has one. It overrules the jobs that ran before it.</param>
    public bool Cover(VolumeReply top, IEnumerable<string> guests, BackupAgeReply? newest)
    {
        string?[] names = [top.Alias, top.Volume, top.Disk, .. guests];
        var patterns = jobs.Where(run => newest is null || run.Ended >= newest.Since).SelectMany(run => run.Excluded ?? []);
        return patterns.Any(pattern => names.Any(name => FileSystemName.MatchesSimpleExpression(pattern, name, ignoreCase: false)));
    }
}
