namespace OvirtSpm.Simulation.Mutants;

/// <summary>Changes of the product that break R58 to R65.</summary>
internal static class PowerMutants
{
    public static IReadOnlyList<Mutant> All { get; } =
    [
        OfProof("promise-assumed", "R58: every host is taken to beat", "Power/WatchedHost.cs",
            "beatingGeneration == Record.Generation", "beatingGeneration <= Record.Generation"),
        OfProof("short-silence", "R58: a host is silent before its renewal has had T", "Power/OffProof.cs",
            "LeaseTiming.BeatWatchTime(ioTimeout)", "Slack"),
        OfProof("stall-counted", "R58: the time of a stall counts", "Power/PromptTime.cs",
            "isPrompt ? since : answeredAt, askedAt", "isPrompt || readAt is not null ? since : answeredAt, askedAt"),
        OfProof("writes-not-awaited", "R59: the last writes get no time to land", "Power/OffProof.cs", "ioTimeout / 2", "ioTimeout / 200"),
        OfProof("boots-read-last", "R59: the boots are read after the agent's report", "Spm/HostFencing.cs",
            "return await ReleaseProvenAsync(host, boots);",
            "var map = await StoredActivations.ReadAsync(term.Domain, id); "
                + "var newest = (await new HostRecordStore(term.Domain).ReadUpToAsync(id))[id - 1].Newest!; "
                + "return await ReleaseProvenAsync(host, FencedBoots.TagsOf(newest, map));"),
        OfProof("stopped-host-proven", "R59: a host whose node is stopped is proven off", "Power/OffWatch.cs",
            "sector.Timestamp == 0 || ", ""),
        OfProof("level-not-witnessed", "R60: every level that answers gives a proof", "Power/LevelWitness.cs",
            "(false, now + (IsWrong", "(true, now + (IsWrong"),
        OfProof("witness-outlasts-edit", "R60: a witness holds for other content of the files", "Power/OffWatch.cs",
            " || !IsCurrent(record, witness)", ""),
        OfHang("separation-assumed", "R64: every host is taken to have separate networks", "Power/WatchedHost.cs",
            "Beats && HasSeparateNetworks", "Beats"),
        OfHang("stall-forgotten", "R64: a silence that began in a stall counts", "Power/WatchedHost.cs",
            " && Time.IsUnbrokenSince(RenewedAt)", ""),
        OfHang("answer-forgotten", "R64: a host hangs although it has answered since its last renewal", "Power/WatchedHost.cs",
            "Proof.Since == RenewedAt && ", ""),
        OfHang("hung-not-alone", "R64: a host hangs although others are silent too", "Power/OffWatch.cs", " && IsAlone(host)", ""),
        OfWithdrawal("withdrawal-not-recorded", "R65: the next node process does not know of the withdrawal", "store!.Write(next);", ""),
        OfWithdrawal("withdrawal-only-kills", "R65: the volumes are not cut off",
            "TryAsync(volumes.CutOffAsync)", "Task.FromResult(true)"),
        OfWithdrawal("withdrawal-not-drained", "R65: the reply waits for no write",
            "await Task.WhenAny(ended.Task, Task.Delay(DrainLimit, clock));", "ended.TrySetResult();"),
        OfWithdrawal("own-writes-ignored", "R65: the reply waits only for the guests' writes",
            "await area.WhenAllWritesReturnedAsync();", ""),
        OfWithdrawal("any-boot-withdraws", "R65: a late request stops a later boot",
            "request.Boot != membership.Identity.BootId", "request.Boot == Guid.Empty"),
        OfWithdrawal("queued-host-withdraws", "R65: a read that hangs counts as failed",
            "var read = reading.Join(TryReadAsync);", "var read = Task.FromResult(false);"),
        OfTag("withdrawal-not-settled", "R65: the last writes get no time to land", "await settling;", ""),
        OfTag("withdrawn-boot-read-last", "R65: the boots are read after the reply", "TagsOf(record, map)",
            "TagsOf((await membership.ReadRecordAsync(host.Id))!, map)"),
        OfJoin("released-id-not-awaited", "R62: a node skips the wait for a host id that it has released",
            "IsRenewal(now) || seen is { Timestamp: 0, OwnerGeneration: > 0 } && seen.Resource.Matches(hostName) ?"),
        OfJoin("unused-id-not-awaited", "R62: a first join skips the wait", "IsRenewal(now) || seen!.OwnerGeneration == 0 ?"),
        OfJoin("restart-without-window", "R62: a restart skips the wait however late it is", "IsRenewal(now) || continuesAfterRestart ?"),
    ];

    private static Mutant OfProof(string name, string rule, string file, string old, string broken) =>
        new(name, rule, "src/Storage/Block", file, old, broken) { FoundBy = "PowerCutTests" };

    private static Mutant OfHang(string name, string rule, string file, string old, string broken) =>
        OfProof(name, rule, file, old, broken) with { FoundBy = "HangTests" };

    private static Mutant OfWithdrawal(string name, string rule, string old, string broken) =>
        new(name, rule, "src/Node", "Hosting/Withdrawal.cs", old, broken) { FoundBy = "WithdrawalTests" };

    private static Mutant OfTag(string name, string rule, string old, string broken) =>
        OfProof(name, rule, "Spm/HostWithdrawal.cs", old, broken) with { FoundBy = "WithdrawalTests" };

    private static Mutant OfJoin(string name, string rule, string broken) =>
        new(name, rule, "src/Leases", "HostId/HostIdJoin.cs", "IsRenewal(now) ?", broken) { FoundBy = "HostIdRaceTests" };
}
