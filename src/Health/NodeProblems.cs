namespace OvirtSpm.Health;

/// <summary>Turns the warnings that the nodes have about themselves into problems, and states each cause once.</summary>
static class NodeProblems
{
    /// <summary>From this number on, the guests with one kind of problem share an entry.</summary>
    const int ManyGuests = 4;

    /// <summary>The title and the command of each code. <c>HOST</c> stands for the first host that reports the warning.</summary>
    /// <remarks>A warning of the level <see cref="WarningReply.Bad"/> becomes a critical problem.</remarks>
    static readonly Dictionary<string, (string Title, string Command)> kinds = new()
    {
        [ProblemCode.StorageReverted] = ("the storage has gone back in time", "spm guest list --on HOST"),
        [ProblemCode.FencedHostRuns] = ("a fenced host is still running", "spm events --kind host-fenced"),
        [ProblemCode.GuestInterrupted] = ("a guest is not known to run", "spm guest list --all"),
        [ProblemCode.HostLost] = ("a host with guests has stopped renewing its host id", "spm guest list --all"),
        [ProblemCode.HostWithdrawn] = ("a host has withdrawn after losing its storage", "spm host list"),
        [ProblemCode.GuestPaused] = ("a guest is paused", "spm guest list --on HOST"),
        [ProblemCode.ExtendRefused] = ("a disk cannot get space", "spm guest list --on HOST"),
        [ProblemCode.GuestUnstartable] = ("a host would refuse to start a guest", "spm guest list --all"),
        [ProblemCode.RestartUnready] = ("marked guests would stay down if their host failed", "spm guest list --all"),
        [ProblemCode.MigrationBlocked] = ("a guest could not leave its host", "spm guest list --on HOST"),
        [ProblemCode.Guest] = ("a guest needs attention", "spm guest list --on HOST"),
        [ProblemCode.Space] = ("space is running low", "spm disk list"),
        [ProblemCode.MetadataSize] = ("the metadata is filling up", "spm disk list"),
        [ProblemCode.PathFailed] = ("a path to the storage has failed", "spm status --on HOST"),
        [ProblemCode.Storage] = ("the storage needs attention", "spm doctor"),
        [ProblemCode.Volumes] = ("disks need attention", "spm disk list"),
        [ProblemCode.TaskStuck] = ("an interrupted operation cannot be completed", "spm journal show"),
        [ProblemCode.Election] = ("the SPM role cannot move as it should", "spm host list"),
        [ProblemCode.InterimSpm] = ("the SPM is only an interim one", "spm host list"),
        [ProblemCode.FencingFailed] = ("a host could not be fenced", "spm events --kind fence-failed"),
        [ProblemCode.FenceUnready] = ("a fence level would not work", "spm doctor"),
        [ProblemCode.Unreachable] = ("hosts cannot reach each other", "spm host list"),
        [ProblemCode.Watchdog] = ("a host is not guarded by a watchdog", "spm doctor"),
        [ProblemCode.LateWrite] = ("a former SPM has written late", "spm events --kind stale-write"),
        [ProblemCode.Versions] = ("a node waits for the upgrade of another host", "spm host list"),
        [ProblemCode.ServiceFailed] = ("a background service keeps failing", "journalctl -u spm-node"),
        [ProblemCode.Node] = ("a node needs attention", "spm status --on HOST"),
    };

    public static IEnumerable<ProblemReply> Of(PoolState pool)
    {
        var reports = pool.Reports;
        var guests = GuestVerdict.AllOf(pool).ToLookup(guest => guest.Name);
        var warnings = reports.SelectMany(report => report.Warnings, (report, warning) => (report, warning))
            .Where(one => !IsCovered(one.warning, one.report, pool) && !IsOutdated(one.warning, guests[one.warning.Guest ?? ""])).ToList();
        var named = warnings.Where(one => one.warning.Code is ProblemCode.GuestInterrupted or ProblemCode.HostLost)
            .Select(one => one.warning.Guest).ToHashSet();
        var unnamed = guests.SelectMany(same => same).Where(guest => !named.Contains(guest.Name) && IsInFailover(guest, pool));
        var problems = warnings.Concat(unnamed.Select(guest => (report: pool.Own, warning: WarningOf(guest))))
            .GroupBy(one => one.warning with { Volumes = null })
            .Select(same => Describe(same.First().warning, [.. same.Select(one => one.report)], pool));
        // The order of the codes above puts what guests suffer before its causes.
        return problems.GroupBy(problem => problem.Code).OrderBy(same => kinds.Keys.TakeWhile(code => code != same.Key).Count())
            .SelectMany(same => SharedProblems.Fold(Fold([.. same])));
    }

    /// <summary>The SPM notices a start only at its next survey.</summary>
    static bool IsOutdated(WarningReply warning, IEnumerable<DefinitionReply> namesakes) => warning.Code == ProblemCode.GuestInterrupted
        && namesakes.FirstOrDefault()?.Verdict!.State is { } state && state != warning.State
        && state is not (GuestStates.Interrupted or GuestStates.Unknown or GuestStates.Saved);

    /// <summary>Such a guest is a problem also while there is no SPM, or the SPM has not surveyed the guests yet.</summary>
    static bool IsInFailover(DefinitionReply guest, PoolState pool) => guest.Verdict!.State == GuestStates.Restarting
        || guest is { State: DefinitionReply.Interrupted, Verdict.State: GuestStates.Interrupted or GuestStates.Unknown }
        && pool.Find(guest.Host) is { } host && pool.ConditionOf(host) is HostCondition.Lost or HostCondition.Unreachable;

    static WarningReply WarningOf(DefinitionReply guest) =>
        new(guest.Verdict!.Severity == Severity.Critical ? WarningReply.Bad : WarningReply.Care,
            $"guest '{guest.Name}': {guest.Verdict.Reason}")
        {
            Code = ProblemCode.GuestInterrupted, Guest = guest.Name, State = guest.Verdict.State,
        };

    /// <summary>Another problem states the same cause.</summary>
    static bool IsCovered(WarningReply warning, HostReport report, PoolState pool)
    {
        if (warning.Code is ProblemCode.NoSpm or ProblemCode.HostLostWithDisks)
        {
            return true;
        }
        if (warning is { Code: ProblemCode.FencedHostRuns, HostId: { } fenced })
        {
            return pool.Reports.Exists(one => one.Status.HostId == fenced && one.Warnings.Any(own => own.Code == warning.Code));
        }
        if (warning.Code == ProblemCode.ExtendRefused)
        {
            var paused = report.Warnings.Where(one => one.Code == ProblemCode.GuestPaused).ToList();
            var hasSameCause = warning.Cause is not null && paused.Exists(one => one.Cause == warning.Cause);
            var hasSameVolumes = warning.Volumes is [_, ..] volumes && !volumes.Except(paused.SelectMany(one => one.Volumes ?? [])).Any();
            return hasSameCause || hasSameVolumes;
        }
        var other = pool.Hosts.FirstOrDefault(host => host.HostId == warning.HostId);
        if (warning.Code != ProblemCode.Unreachable || other is null)
        {
            return false;
        }
        // For a host that holds its host id and does not answer, this warning names the cause.
        return pool.ConditionOf(other) is not (HostCondition.Running or HostCondition.Unreachable) || other == SpmProblems.FailedSpm(pool);
    }

    static ProblemReply Describe(WarningReply warning, List<HostReport> reporters, PoolState pool)
    {
        var code = warning.Code ?? ProblemCode.Node;
        var hosts = reporters.ConvertAll(report => report.Status.Name);
        var (title, command) = kinds.GetValueOrDefault(code, kinds[ProblemCode.Node]);
        // The SPM reports these for the whole pool.
        var isOfPool = code is ProblemCode.Space or ProblemCode.MetadataSize or ProblemCode.Volumes or ProblemCode.FencingFailed
            or ProblemCode.GuestInterrupted or ProblemCode.RestartUnready or ProblemCode.HostLost or ProblemCode.HostWithdrawn;
        var text = pool.Names.Apply(warning.Text);
        var withdrawn = pool.Hosts.Where(host => code == ProblemCode.HostWithdrawn && host.HostId == warning.HostId);
        return new ProblemReply(
            code, SeverityOf(warning, pool), TitleOf(warning, reporters[0]) ?? title, isOfPool ? text : $"on {Words.Names(hosts)}: {text}",
            command.Replace("HOST", Shell.Word(hosts[0]), StringComparison.Ordinal))
        {
            Warning = isOfPool ? null : text,
            Hosts = isOfPool ? [.. withdrawn.Select(pool.NameOf)] : hosts,
            Guests = warning.Guest is { } guest ? [guest] : [],
            Disks = [.. (warning.Volumes ?? []).Select(pool.Names.Find).OfType<string>().Distinct()],
        };
    }

    static string? TitleOf(WarningReply warning, HostReport report) => (warning.Code, report.Status.Space?.Level) switch
    {
        (ProblemCode.GuestPaused, _) when warning.State == GuestStates.Panicked => $"guest '{warning.Guest}' has panicked",
        (ProblemCode.GuestPaused, _) => $"guest '{warning.Guest}' is paused",
        (ProblemCode.GuestInterrupted, _) when warning.State == GuestStates.Restarting => $"guest '{warning.Guest}' is being restarted",
        (ProblemCode.GuestInterrupted, _) when warning.State == GuestStates.Interrupted => $"guest '{warning.Guest}' is down",
        (ProblemCode.GuestInterrupted, _) => $"guest '{warning.Guest}' may be down",
        (ProblemCode.Space, "full") => "the pool is full",
        (ProblemCode.Space, "reserve") => "only the reserve is left",
        (ProblemCode.Space, "soon") => "the pool will be full soon",
        _ => null,
    };

    static string SeverityOf(WarningReply warning, PoolState pool)
    {
        // With W = 0, the administrator has chosen to do without a watchdog.
        var isChosen = warning is { Code: ProblemCode.Watchdog, Level: WarningReply.Care } && pool.Own.Status.WatchdogTimeoutSeconds == 0;
        if (isChosen || warning.Level == WarningReply.Note)
        {
            return Severity.Note;
        }
        // A guest that another host could not start still runs.
        return warning.Level == WarningReply.Bad && warning.Code != ProblemCode.GuestUnstartable ? Severity.Critical : Severity.Warning;
    }

    /// <summary>When an array fails, hundreds of guests have the same problem.</summary>
    static List<ProblemReply> Fold(List<ProblemReply> same)
    {
        var ofGuests = same.FindAll(problem => problem.Guests is not [] && problem.Severity == same[0].Severity);
        if (ofGuests.Count < ManyGuests)
        {
            return same;
        }
        var first = ofGuests[0];
        List<string> guests = [.. ofGuests.SelectMany(problem => problem.Guests).Distinct()];
        var title = first.Code switch
        {
            ProblemCode.GuestPaused => $"{guests.Count} guests are paused",
            ProblemCode.GuestInterrupted => $"{guests.Count} guests are not known to run",
            ProblemCode.MigrationBlocked => $"{guests.Count} guests could not leave their hosts",
            _ => $"{guests.Count} guests need attention",
        };
        var folded = first with
        {
            Title = title,
            Text = $"{title}: {Words.Names(guests)}. For example, {first.Text}",
            Warning = null,
            Hosts = [.. ofGuests.SelectMany(problem => problem.Hosts).Distinct()],
            Guests = guests,
            Disks = [.. ofGuests.SelectMany(problem => problem.Disks).Distinct()],
        };
        return [folded, .. same.Except(ofGuests)];
    }
}
