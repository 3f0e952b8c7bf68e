namespace OvirtSpm.Workflows.Backups;

/// <summary>Tells this host's nodes about automatic backups, for <c>spm_backup_age_seconds</c>.</summary>
sealed class BackupMetric(WorkflowContext context)
{
    const int DisksPerRequest = 50;

    /// <summary>Starts the clock for new disks, so that one whose backup never succeeds raises the alert too.</summary>
    public async Task BeginAsync(IReadOnlyList<DomainSurvey> domains, BackupSelection selection)
    {
        foreach (var domain in domains)
        {
            // A report without disks still makes the node forget the deleted ones.
            await ReportAsync(domain.Node.Url, selection.Chosen.Where(disk => disk.Url == domain.Node.Url), new(null, Succeeded: false));
        }
        var excluded = selection.Skipped.Where(one => one.Reason == SkipReason.Excluded).Select(one => one.Disk);
        await ReportAsync(excluded, new(null, Succeeded: false, Excluded: true));
        // Report overdue disks from here, because their own host, which exports their metric, may be down.
        foreach (var (disk, _, last, _) in selection.Skipped.Where(one => one.IsOverdue))
        {
            context.Warn($"the last backup of '{disk.Name}' is dated {last!.Taken:yyyy-MM-dd HH:mm} UTC. Check its host.");
            await ReportAsync([disk], new(null, Succeeded: false, last.Taken));
        }
    }

    public Task SucceedAsync(IEnumerable<BackupDisk> disks) => ReportAsync(disks, new(null, Succeeded: true));

    async Task ReportAsync(IEnumerable<BackupDisk> disks, BackupReport report)
    {
        foreach (var domain in disks.GroupBy(disk => disk.Url))
        {
            await ReportAsync(domain.Key, domain, report);
        }
    }

    async Task ReportAsync(string url, IEnumerable<BackupDisk> disks, BackupReport report)
    {
        try
        {
            await using var node = context.Connect(url);
            foreach (var some in disks.Select(disk => BackedUpDisk.Of(disk.Top)).Chunk(DisksPerRequest).DefaultIfEmpty([]))
            {
                await node.ReportAsync(report with { Disks = some });
            }
        }
        catch (Refusal failed)
        {
            context.Warn($"the backup metric was not updated: {failed.Message}");
        }
    }
}
