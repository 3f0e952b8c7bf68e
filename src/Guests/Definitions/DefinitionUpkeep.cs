using System.Collections.Concurrent;
using OvirtSpm.Coordination;

namespace OvirtSpm.Guests.Definitions;

/// <summary>The loops that publish each guest's XML on this host, and save the firmware state of those that run here.</summary>
sealed class DefinitionUpkeep(
    AttachmentService disks, DefinitionStore store, GuestLocator locator, DiskSources sources, GuestRuns runs, LocalDefinitions local,
    GuestDoubles doubles, GuestAutostart autostart, LocalTidying tidying, SavedMemory memory, UnregisteredFirmware unregistered,
    GuestFolder folder)
{
    const string Publishing = "cannot be started on this host", Saving = "cannot save its firmware state", Edits = "has unsaved edits";
    const string Doubled = "may exist twice", Completing = "still finds a disk by its name";
    const string Blocked = "cannot be started on this host, nor migrated to it";
    const string Redefined = "is defined on this host without the pool's revision mark, so 'virsh start' is refused";
    const string Leftover = "has a definition on this host that is not the pool's";
    const string OldEdits = "has unsaved edits of an earlier revision";
    const string Stays = "keeps a leftover definition on this host";

    static readonly TimeSpan Tick = TimeSpan.FromSeconds(1), PublishEvery = TimeSpan.FromSeconds(30);

    readonly LiveHost host = disks.Host;
    readonly ConcurrentDictionary<(Guid Volume, string What), string> problems = [];
    readonly SettledGuests settled = new(disks.Host, folder);

    /// <summary>The guest volumes that had no valid record in the last round.</summary>
    HashSet<Guid> missing = [];

    public IEnumerable<WarningReply> Warnings => Problems.Concat(unregistered.Warnings);

    IEnumerable<WarningReply> Problems =>
        from problem in problems
        join guest in store.Seen on problem.Key.Volume equals guest.Volume.Uuid
        select new WarningReply(problem.Key.What is Edits or Leftover or Stays ? WarningReply.Note : WarningReply.Bad, problem.Value)
        {
            Code = problem.Key.What is Publishing or Blocked ? ProblemCode.GuestUnstartable : ProblemCode.Guest, Guest = guest.Name,
        };

    string Heading => $"<!-- Generated from storage domain {host.Membership.ControlArea.Uuid}. To change it, register a copy. -->\n";

    public static string EditAdvice(RegisteredGuest guest) =>
        $"other hosts would start it without this host's changes. Save them with 'spm guest register {guest.Word}'";

    public static string UnmarkedAdvice(RegisteredGuest guest) =>
        $"if another tool owns its XML, register that with 'spm guest register {guest.Word} --file FILE'. "
        + $"Otherwise 'spm guest start {guest.Word}' restores the pool's definition";

    public Task RunAsync(CancellationToken stop) => Task.WhenAll(
        PublishPeriodicallyAsync(stop), disks.EveryAsync("saving registered guests", Tick, SaveAllAsync, stop),
        disks.EveryAsync("checking for edited guests", 5 * Tick, CheckEditsAsync, stop),
        disks.EveryAsync("checking unregistered guests", 10 * Tick, unregistered.StepAsync, stop),
        disks.EveryAsync("following autostart", 5 * Tick, autostart.StepAsync, stop));

    /// <summary>H5: if the XML cannot be rendered, the previous file stays.</summary>
    public Task PublishAsync(RegisteredGuest guest, IReadOnlyList<VolumeInfo>? all = null) => PublishAsync(guest, all, sources);

    /// <returns>Why this host's libvirt cannot have the guest; null if it can, or if its files are unreadable.</returns>
    public string? CheckForClash(RegisteredGuest guest)
    {
        try
        {
            var clash = local.Clashes.Describe(guest);
            Report(guest, Blocked, clash);
            return clash;
        }
        catch (Refusal unreadable)
        {
            DiagnosticLog.Tasks.Debug($"guest '{guest.Name}' was not compared with libvirt's definitions: {unreadable.Message}");
            return null;
        }
    }

    /// <summary>H5: Pacemaker takes a missing file for a stopped guest, so the file stays while the guest runs.</summary>
    public async Task WithdrawAsync(string name)
    {
        if (PortabilityCheck.IsName(name) && folder.Read($"{name}.xml")?.StartsWith(Heading, StringComparison.Ordinal) == true
            && await locator.FindAsync(name) is null && !folder.HasProcess(name))
        {
            folder.Delete($"{name}.xml");
        }
    }

    async Task PublishAllAsync()
    {
        await store.Changes.BeginAsync();
        if (!folder.HasLibvirt && !folder.Published.Any() && !store.Seen.Any())
        {
            // Reading all slots is not free, and this host has no use for the files.
            return;
        }
        var all = await host.Volumes.ReadAsync();
        var guests = await store.ReadAllAsync(all);
        // A guest that is being registered has its volume before its record, so a missing record counts only in a second round.
        var missingBefore = missing;
        missing = [.. guests.Where(guest => guest.Record is null).Select(guest => guest.Volume.Uuid)];
        var own = DiskMap.Of(all);
        var due = guests.Where(guest => guest.Record is not null || missingBefore.Contains(guest.Volume.Uuid)).ToList();
        // A mark of a double, and a problem, can end without a change of the guest.
        var (hasDoubles, troubled) = (runs.Traces.HasDoubleMarks, TroubledBy(Publishing, Completing, Doubled));
        var unchanged = due.FindAll(guest => !hasDoubles && !troubled.Contains(guest.Volume.Uuid) && settled.Contains(guest, own));
        settled.KeepOnly(unchanged);
        unchanged.ForEach(guest => CheckForClash(guest));
        due = [.. due.ExceptBy(unchanged.Select(guest => guest.Volume.Uuid), guest => guest.Volume.Uuid)];
        var spread = due.Where(guest => NeedsOtherDomains(guest, own)).ToList();
        var round = sources.ForRound(spread.Select(guest => guest.Definition));
        var isUpgraded = host.Upgrades.IsDone(Upgrade.Records);
        var formerRecords = isUpgraded || !host.Membership.IsValid ? null : new FormerRecords(store, round);
        HashSet<string> examined = [.. formerRecords is null ? [] : unchanged.Select(guest => guest.Valid.Xml)];
        // Each guest takes its turn once its own domains have answered, so a domain that hangs delays no other guest.
        var turns = due.ExceptBy(spread.Select(guest => guest.Volume.Uuid), guest => guest.Volume.Uuid).Select(Task.FromResult)
            .Concat(spread.Select(guest => AwaitDomainsAsync(guest, all, round)));
        await foreach (var ready in Task.WhenEach(turns))
        {
            var guest = await ready;
            await PublishAsync(guest, all, round);
            if (!problems.ContainsKey((guest.Volume.Uuid, Publishing)) && (isUpgraded || formerRecords is not null)
                && Correction(guest) is null)
            {
                settled.Note(guest, own);
            }
            CheckForClash(guest);
            // Without its disks, it is unknown whether the record lacks anything.
            if (formerRecords is not null && !problems.ContainsKey((guest.Volume.Uuid, Publishing)))
            {
                await TryAsync(guest, Completing, async () =>
                {
                    await formerRecords.CompleteAsync(guest, all);
                    examined.Add(guest.Valid.Xml);
                });
            }
            await TryCorrectErrorPolicyAsync(guest);
            await TryAsync(guest, Doubled, () => doubles.RecheckAsync(guest));
        }
        if (formerRecords is not null && store.Seen.All(now => now.Record is { IsMoving: false } record && examined.Contains(record.Xml)))
        {
            host.Upgrades.Complete(Upgrade.Records);
        }
        if (hasDoubles)
        {
            await doubles.RecheckAsync(own);
        }
        foreach (var name in folder.Published.Except(guests.Select(guest => guest.Name)))
        {
            await WithdrawAsync(name);
        }
    }

    Task PublishAsync(RegisteredGuest guest, IReadOnlyList<VolumeInfo>? all, DiskSources from) => TryAsync(guest, Publishing, async () =>
    {
        PortabilityCheck.RequireName(guest.Name);
        folder.Write($"{guest.Name}.xml", $"{Heading}{(await from.RenderAsync(guest.Definition, guest.Valid.Revision, all)).Root}\n");
    });

    /// <summary>G10: the revision stays, because a new one would keep <c>virsh start</c> from starting the guest on any host.</summary>
    async Task TryCorrectErrorPolicyAsync(RegisteredGuest guest)
    {
        try
        {
            if (host.Membership.IsValid && Correction(guest) is not null)
            {
                await store.ChangeAsync(guest, Correction);
            }
        }
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            // Until the next round, each host still corrects the XML that it renders.
            DiagnosticLog.Tasks.Debug($"the error policy of guest '{guest.Name}' is not corrected in its record: {failed.Message}");
        }
    }

    static GuestRecord? Correction(RegisteredGuest now) =>
        now.Record is { IsMoving: false } record && PortableXml.WritableDisks(now.Definition).Any(ErrorPolicy.NeedsCorrection)
            ? record with { Xml = $"{ErrorPolicy.Corrected(now.Definition).Root}" } : null;

    static bool NeedsOtherDomains(RegisteredGuest guest, DiskMap own)
    {
        try
        {
            return DiskSources.NeedsOtherDomains(guest.Definition, own);
        }
        catch (Refusal)
        {
            // Publishing the guest reports its invalid record.
            return false;
        }
    }

    static async Task<RegisteredGuest> AwaitDomainsAsync(RegisteredGuest guest, IReadOnlyList<VolumeInfo> all, DiskSources round)
    {
        try
        {
            await round.ResolveAsync(guest.Definition, all);
        }
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            // Publishing the guest meets the same failure, and reports it.
        }
        return guest;
    }

    /// <returns>The volumes of the guests that have one of these problems.</returns>
    HashSet<Guid> TroubledBy(params string[] kinds) =>
        [.. problems.Select(problem => problem.Key).Where(key => kinds.Contains(key.What)).Select(key => key.Volume)];

    Task SaveAllAsync()
    {
        var (unfinished, troubled) = (runs.Traces.UnfinishedRuns, TroubledBy(Saving));
        if (unfinished.Count == 0 && troubled.Count == 0)
        {
            return Task.CompletedTask;
        }
        var own = store.Seen.Where(guest => unfinished.Contains(guest.Uuid) || troubled.Contains(guest.Volume.Uuid));
        return Task.WhenAll(own.Where(guest => runs.IsDue(guest.Uuid)).Select(SaveAsync));
    }

    Task SaveAsync(RegisteredGuest guest) => TryAsync(guest, Saving, async () =>
    {
        try
        {
            await runs.TendAsync(guest);
        }
        catch (Exception gone) when (gone is Refusal { Code: RefusalCode.NotFound } or IOException)
        {
            // After a move, this tells the other domain's node about the guest.
            await store.ReadAllAsync(await host.Volumes.ReadAsync());
            if (await locator.FindAsync(guest.Name) is { Own: not null })
            {
                throw;
            }
        }
    });

    /// <summary>The failure of one guest is reported after the others have been checked.</summary>
    async Task CheckEditsAsync()
    {
        Refusal? failure = null;
        var (isDefined, troubled) = (runs.Traces.FindDefinitions(), TroubledBy(Blocked, Edits, OldEdits, Redefined, Leftover, Stays));
        var running = runs.Traces.UnfinishedRuns;
        var own = store.Seen.Where(guest => isDefined(guest) || running.Contains(guest.Uuid) || troubled.Contains(guest.Volume.Uuid));
        foreach (var guest in own.Where(guest => guest.Record is { IsMoving: false }))
        {
            try
            {
                await CheckEditsAsync(guest);
            }
            catch (Refusal refused)
            {
                failure ??= refused;
            }
        }
        if (failure is not null)
        {
            throw failure;
        }
    }

    async Task CheckEditsAsync(RegisteredGuest guest)
    {
        if (problems.ContainsKey((guest.Volume.Uuid, Blocked)))
        {
            CheckForClash(guest);
        }
        var isEdited = await local.IsEditedAsync(guest);
        var isOutdated = isEdited && local.IsOutdated(guest);
        Report(guest, Edits, isEdited && !isOutdated ? EditAdvice(guest) : null);
        Report(guest, OldEdits, !isOutdated ? null : "its next start replaces them. To keep them, make them in a copy of "
            + $"{Path.Combine(folder.Location, guest.Name)}.xml, and run 'spm guest register {guest.Word} --file FILE' on this host");
        var advice = local.IsUnmarked(guest) ? UnmarkedAdvice(guest) : null;
        var isElsewhere = guest.Valid.Host is { } last && last != host.Membership.Identity.Name;
        Report(guest, Redefined, isElsewhere ? null : advice);
        Report(guest, Leftover, isElsewhere ? advice : null);
        await memory.FollowAsync(guest);
        await tidying.StepAsync(guest);
        Report(guest, Stays, tidying.WhyLeftoverStays(guest));
    }

    async Task TryAsync(RegisteredGuest guest, string what, Func<Task> job)
    {
        try
        {
            await job();
            Report(guest, what, null);
        }
        catch (Exception failed) when (Defects.IsExpected(failed) && !host.Ending.IsCancellationRequested)
        {
            Report(guest, what, failed.Message.TrimEnd('.'));
        }
    }

    void Report(RegisteredGuest guest, string what, string? why)
    {
        var (key, text) = ((guest.Volume.Uuid, what), $"guest '{guest.Name}' {what}: {why}");
        if (why is null)
        {
            problems.TryRemove(key, out _);
        }
        else if (problems.GetValueOrDefault(key) != text)
        {
            host.Log.Warn(problems[key] = text);
        }
    }

    Task PublishPeriodicallyAsync(CancellationToken stop)
    {
        var hadHostId = true;
        return disks.EveryAsync("publishing registered guests", () => hadHostId ? PublishEvery : TimeSpan.Zero, async () =>
        {
            if (!hadHostId)
            {
                await AwaitHostIdAsync(PublishEvery, stop);
                stop.ThrowIfCancellationRequested();
            }
            hadHostId = host.Membership.IsValid;
            await PublishAllAsync();
        }, stop);
    }

    /// <summary>A round without a host id cannot write records, so the next one starts as soon as the host has joined.</summary>
    async Task AwaitHostIdAsync(TimeSpan longest, CancellationToken stop)
    {
        for (var waited = TimeSpan.Zero; waited < longest && !host.Membership.IsValid; waited += Tick)
        {
            await Pause.ForAsync(Tick, host.Clock, stop);
        }
    }
}
