namespace OvirtSpm.Health;

/// <summary>The one judgement of each guest, from its record and the reports of the hosts. It depends only on its argument.</summary>
static class GuestVerdict
{
    /// <summary>The registered guests, and then those that a host only watches.</summary>
    public static List<DefinitionReply> AllOf(PoolState pool)
    {
        var reports = pool.Reports;
        // During a migration, two hosts watch a guest. One that was renamed in libvirt is watched under its new name.
        var watches = reports.Concat(pool.Lost)
            .SelectMany((report, at) => report.Guests.Select(guest => new Watch(report, guest, IsLost: at >= reports.Count))).ToList();
        var byAddress = watches.Where(watch => !watch.IsLost).ToLookup(watch => watch.Guest.Qmp);
        var warnings = reports.SelectMany(report => report.Warnings).Where(warning => warning.State is not null).ToLookup(one => one.Guest);
        var actions = new GuestActions(pool);
        List<DefinitionReply> guests = [];
        foreach (var record in pool.Records)
        {
            var same = byAddress[AddressOf(record)].ToList();
            var watch = same.Find(one => one.Guest.State == GuestStates.Running) ?? same.Find(one => one.Host == record.Host)
                ?? same.Find(one => one.Guest.Why == GuestReply.Starting);
            var verdict = Of(record, watch, warnings[record.Name].FirstOrDefault(), pool);
            var isThere = watch is not null && verdict.State is GuestStates.Running or GuestStates.Starting;
            guests.Add(actions.AddTo(verdict, record with
            {
                Host = isThere ? watch!.Host : record.Host, Disks = [.. record.Disks.Union(watch?.Volumes ?? [])],
            }));
        }
        var registered = pool.Records.Select(AddressOf).ToHashSet();
        foreach (var watch in watches.Where(one => !registered.Contains(one.Guest.Qmp)))
        {
            var verdict = watch.IsLost ? Unanswered(watch.Host) : OfWatch(watch, pool) ?? NotWatched(watch);
            guests.Add(actions.AddTo(verdict, new(watch.Guest.Name, Guid.Empty, "", watch.Guest.State, watch.Host, null, watch.Volumes)
            {
                Unregistered = true,
            }));
        }
        return guests;
    }

    /// <summary>A guest whose disks are all in other domains than its record is watched only there.</summary>
    /// <param name="rows">The guests of all domains.</param>
    public static DefinitionReply AcrossDomains(DefinitionReply guest, IEnumerable<DefinitionReply> rows)
    {
        var halted = rows.FirstOrDefault(row => row.Unregistered == true && (row.Name, row.Host) == (guest.Name, guest.Host)
            && row.Verdict?.State is GuestStates.Paused or GuestStates.Panicked or GuestStates.Interrupted);
        if (guest.Verdict is not { State: GuestStates.Running } own || halted is null)
        {
            return guest;
        }
        return guest with { Verdict = halted.Verdict! with { Actions = own.Actions } };
    }

    /// <param name="status">QEMU's run state.</param>
    /// <returns>Null unless a guest stays in this state until somebody acts, although no user has asked for it.</returns>
    public static string? WhyHalted(string status) => status switch
    {
        "migrating" => "a migration has paused it",
        "guest-panicked" => "its kernel has panicked",
        "watchdog" => "its watchdog has paused it",
        "internal-error" => "QEMU has paused it, probably on an internal error",
        _ => null,
    };

    static string AddressOf(DefinitionReply record) => $"libvirt:{record.Uuid}";

    /// <param name="warning">What the SPM says about the guest. Only it probes a silent host, and asks the guest's last one.</param>
    static VerdictReply Of(DefinitionReply record, Watch? watch, WarningReply? warning, PoolState pool)
    {
        var (stored, isWanted) = (record.Standing ?? record.State, record.Wanted == DefinitionReply.Running);
        var severity = record.Restart == true ? Severity.Critical : Severity.Warning;
        if (stored is GuestStates.Blocked or GuestStates.Moving or GuestStates.Damaged)
        {
            return new(stored, stored == GuestStates.Damaged ? Severity.Critical : Severity.Warning, record.Reason);
        }
        if (watch is not null && OfWatch(watch, pool) is { } seen)
        {
            return seen.State switch
            {
                GuestStates.Interrupted when !isWanted => new(GuestStates.Stopped, Severity.Ok),
                GuestStates.Running when stored == GuestStates.Stopping => new(stored, Severity.Warning, "it should be off"),
                _ => seen,
            };
        }
        if (!isWanted || stored == GuestStates.Saved)
        {
            return new(stored, stored is GuestStates.Stopping or GuestStates.Unknown ? Severity.Warning : Severity.Ok, record.Reason);
        }
        if (stored == GuestStates.Restarting)
        {
            return new(stored, Severity.Warning, record.Reason);
        }
        if (stored != GuestStates.Running)
        {
            return warning is { State: GuestStates.Restarting } ? new(warning.State, Severity.Warning, warning.Cause)
                : new(stored, severity, record.Reason);
        }
        if (watch is not null)
        {
            return NotWatched(watch);
        }
        if (pool.Find(record.Host) is { } host && pool.ConditionOf(host) is not (HostCondition.Running or HostCondition.WithoutHostId))
        {
            return Unanswered(host.Name);
        }
        // The node of this domain does not watch a guest whose disks are all in others.
        return warning is null ? new(stored, Severity.Ok) : new(warning.State!, severity, warning.Cause);
    }

    /// <returns>Null if the host's node does not reach the guest's QEMU, and has not reported why.</returns>
    static VerdictReply? OfWatch(Watch watch, PoolState pool)
    {
        var (guest, status) = (watch.Guest, watch.Report.Status);
        var warnings = watch.Report.Warnings.Where(warning => warning.Guest == guest.Name).ToList();
        if (warnings.Find(warning => warning.State is not null && warning.HostId == status.HostId) is { } silent)
        {
            return silent.State == GuestStates.Paused ? Held(silent.State, silent.Cause)
                : new(silent.State!, silent.Level == WarningReply.Bad ? Severity.Critical : Severity.Warning, silent.Cause);
        }
        if (guest.State == GuestReply.NotConnected)
        {
            return guest.Why == GuestReply.Starting ? new(GuestStates.Starting, Severity.Note) : null;
        }
        var state = guest.State switch
        {
            "running" => GuestStates.Running,
            "guest-panicked" => GuestStates.Panicked,
            _ => GuestStates.Paused,
        };
        var causes = guest.Disks.Where(disk => disk.Why is not null).Select(disk => ExtendCause.Of(disk.Why!, disk.Volume));
        var why = pool.Names.Apply(string.Concat(causes.Prepend(guest.Why).OfType<string>().Distinct().Select(cause => $": {cause}")));
        if (guest.StorageError || guest.Disks.Any(disk => disk.State == "failed"))
        {
            return Held(state, $"its storage has failed{why}");
        }
        // A disk leaves the state 'refused' while its extend is retried, but its writes keep waiting.
        var isHeld = status.Active.Any(active => active.HeldWrites > 0 && watch.Volumes.Contains(active.Volume));
        if (isHeld || guest.Disks.Any(disk => disk.State is "refused" or "paused"))
        {
            return Held(state, $"it waits for space{why}");
        }
        if (state == GuestStates.Running)
        {
            return new(state, Severity.Ok);
        }
        var severity = warnings.Exists(warning => warning.Code == ProblemCode.GuestPaused) ? Severity.Critical : Severity.Note;
        return new(state, severity, guest.State == "paused" ? guest.Why : WhyHalted(guest.State) ?? $"QEMU reports '{guest.State}'");
    }

    /// <summary>A start would not resume such a guest.</summary>
    static VerdictReply Held(string state, string? why) =>
        new(state, Severity.Critical, why) { Actions = [new("start", $"It cannot be resumed: {why}.")] };

    static VerdictReply NotWatched(Watch watch) =>
        new(GuestStates.Unknown, Severity.Unknown, $"its QEMU does not answer: {watch.Guest.Why ?? GuestReply.NotConnected}");

    static VerdictReply Unanswered(string host) => new(GuestStates.Unknown, Severity.Unknown, $"the node of '{host}' does not answer");

    sealed record Watch(HostReport Report, GuestReply Guest, bool IsLost)
    {
        public string Host => Report.Status.Name;

        public List<string> Volumes => [.. Guest.Disks.Select(disk => disk.Volume)];
    }
}
