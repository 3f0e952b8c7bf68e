using OvirtSpm.Guests;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Tells this host's nodes about automatic backups, for <c>spm_backup_age_seconds</c> and the pool's health.</summary>
sealed class BackupMetric(WorkflowContext context)
{
    const int DisksPerRequest = 50, LongestText = 1000;

    /// <summary>Lets a node expect the run's end. Only the first that answers does, so that a failure is announced once.</summary>
    public async Task AnnounceAsync(IReadOnlyList<DomainNode> nodes, BackupRequest request)
    {
        if (!request.IsAutomatic)
        {
            return;
        }
        var start = new BackupStart(SelectionOf(request), DirectoryOf(request.Directory), BegunBackup.OwnProcess);
        foreach (var domain in nodes)
        {
            var answer = await DomainQuery.AskOneAsync(context.Connect, domain.Url, one => one.BeginAsync(start), DomainQuery.ScanTimeout);
            if (answer.Failure is null)
            {
                return;
            }
        }
    }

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
        // The dates of other hosts' backups stay known while those hosts are off. Whole hours keep the requests few.
        var current = selection.Skipped.Where(one => one is { IsOverdue: false, Last: not null });
        foreach (var hour in current.GroupBy(one => one.Last!.Taken.UtcTicks / TimeSpan.TicksPerHour, one => one.Disk))
        {
            await ReportAsync(hour, new(null, Succeeded: false, new DateTimeOffset(hour.Key * TimeSpan.TicksPerHour, TimeSpan.Zero)));
        }
    }

    public Task SucceedAsync(IEnumerable<BackupDisk> disks) => ReportAsync(disks, new(null, Succeeded: true));

    /// <summary>Every domain learns what the run covers. Only the first that answers gets the error, so it is announced once.</summary>
    public async Task EndAsync(IReadOnlyList<DomainNode> nodes, BackupRequest request, IReadOnlyList<Exception> failures)
    {
        if (!request.IsAutomatic)
        {
            return;
        }
        var error = failures is [] ? null : Shorten(string.Join(' ', failures.Select(failure => failure.Message).Distinct()));
        var run = new BackupRunReply(SelectionOf(request), DirectoryOf(request.Directory), request.Excluded, error);
        foreach (var domain in nodes)
        {
            var answer = await DomainQuery.AskOneAsync(context.Connect, domain.Url, node => node.RecordAsync(run), DomainQuery.ScanTimeout);
            if (answer.Failure is null)
            {
                run = run with { Error = null };
            }
        }
    }

    /// <summary>Records that the nightly backup has failed, unless the run has just done so with its own reason.</summary>
    /// <exception cref="Refusal">No node has taken the report.</exception>
    public async Task FailAsync(IReadOnlyList<DomainNode> nodes, string directory, string error)
    {
        var run = new BackupRunReply(BackupRunReply.All, DirectoryOf(directory), Error: error);
        var answers = await DomainQuery.AskAsync(context.Connect, nodes, node => node.BackupRunsAsync(), DomainQuery.ScanTimeout);
        var earlier = answers.SelectMany(answer => answer.Value ?? [])
            .Where(one => one.Selection == run.Selection && one.Directory == run.Directory);
        if (earlier.Any(one => one.Error is not null && context.Clock.GetUtcNow() - one.Ended < TimeSpan.FromMinutes(1)))
        {
            return;
        }
        var first = Array.Find(answers, answer => answer.Failure is null) ?? throw answers[0].Failure!;
        await using var taker = context.Connect(first.Domain.Url);
        await taker.RecordAsync(run);
    }

    static string SelectionOf(BackupRequest request)
    {
        var named = request.Work.Guest is { } guest ? $"--guest {guest}" : string.Join(' ', request.Work.Disks ?? []);
        return named == "" ? BackupRunReply.All : Shorten(named);
    }

    static string DirectoryOf(string given) => given == "" ? "" : Path.TrimEndingDirectorySeparator(Path.GetFullPath(given));

    static string Shorten(string text) => string.Concat(text.EnumerateRunes().Take(LongestText));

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
