using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Backups;

/// <param name="Host">The name of the host that took the backups.</param>
/// <param name="Failures">Those of a manual backup are the original exceptions.</param>
sealed record BackupOutcome(string Host, IReadOnlyList<BackupReply> Written, IReadOnlyList<Exception> Failures);

/// <summary>One <c>spm backup create</c>: it makes one checkpoint, saves one guest after another, and continues after a failure.</summary>
sealed class BackupRun(WorkflowContext context, BackupRequest request)
{
    readonly string directory = request.Directory;
    readonly BackupMetric metric = new(context);
    readonly List<DomainSurvey> domains = [];

    /// <summary>The domains as the guest's host sees them; the same as <see cref="domains"/> if that is this host.</summary>
    readonly List<DomainSurvey> views = [];

    readonly List<BackupReply> written = [];
    readonly List<Exception> failures = [];
    bool hasSilentDomain;

    /// <summary>Receives a line about each disk of an automatic backup.</summary>
    public Action<string>? Report { get; init; }

    /// <summary>The run covers all domains of a host that has several, so its output names them.</summary>
    public bool CoversHost { get; init; }

    public async Task<BackupOutcome> RunAsync(IReadOnlyList<DomainNode> nodes)
    {
        try
        {
            await BackUpAsync(nodes);
        }
        catch (Exception failed) when (failed is Refusal or IOException or UnauthorizedAccessException)
        {
            await metric.EndAsync(nodes, request, [failed]);
            throw;
        }
        await metric.EndAsync(nodes, request, failures);
        return new(domains[0].Status.Name, written, failures);
    }

    async Task BackUpAsync(IReadOnlyList<DomainNode> nodes)
    {
        if (request.NeedsDirectory && !Directory.Exists(directory))
        {
            throw Refusal.Unavailable($"no backup was written, because the directory {directory} does not exist. Mount it, or create it.");
        }
        await SurveyAsync(nodes);
        await SurveyGuestHostAsync();
        var catalog = new BackupCatalog(directory, PlainFile.OpenImage, images: []);
        var selection = await SelectAsync(catalog);
        await LeaveOutDoublesAsync(selection);
        if (request.IsAutomatic)
        {
            await RunAutomaticAsync(selection, catalog);
        }
        else
        {
            await SaveAsync(selection.Chosen, request, catalog);
        }
    }

    async Task SurveyAsync(IReadOnlyList<DomainNode> nodes)
    {
        if (!CoversHost)
        {
            await AddDomainAsync(nodes[0]);
            return;
        }
        // A domain whose storage hangs must not delay the others.
        foreach (var (node, _, silence) in await Placement.SurveyAsync(context.Connect, nodes, DomainQuery.ScanTimeout))
        {
            try
            {
                await AddDomainAsync(silence is null ? node : throw silence);
            }
            catch (Refusal failed)
            {
                hasSilentDomain = true;
                Fail($"domain '{node.Name}'", failed);
            }
        }
        if (domains is [])
        {
            throw new Refusal(((Refusal)failures[0]).Code, string.Join('\n', failures.Select(failure => failure.Message)));
        }
    }

    async Task AddDomainAsync(DomainNode domain)
    {
        var survey = await DomainSurvey.ReadAsync(context, domain);
        await using var node = context.Connect(domain.Url);
        await BackupDirectory.PrepareAsync(node, directory, marks: request.IsAutomatic, request.IsNewDirectory, context.Warn);
        domains.Add(survey);
    }

    async Task SurveyGuestHostAsync()
    {
        if (await new GuestHost(context, domains).FindAsync(request.Work.Guest, request.On) is not { } host)
        {
            views.AddRange(domains);
            return;
        }
        var shared = domains.FindAll(domain => GuestHost.IsMember(domain, host));
        foreach (var domain in shared)
        {
            try
            {
                views.Add(await domain.ReadOnAsync(context, host));
            }
            catch (Refusal failed) when (shared.Count > 1)
            {
                hasSilentDomain = true;
                Fail($"domain '{domain.Node.Name}'", failed);
            }
        }
        if (views is [])
        {
            throw Refusal.Unavailable($"no backup was written, because host '{host}' does not answer. 'spm health' shows its state.");
        }
        var coversAll = !hasSilentDomain && (CoversHost || context.Domains.All.Count < 2);
        if (coversAll && request.Work.Guest is { } guest && !request.NamesDisks)
        {
            GuestHost.RequireAllDisks(views, guest);
        }
    }

    async Task<BackupSelection> SelectAsync(BackupCatalog catalog)
    {
        if (request.NamesDisks)
        {
            return new(await FindNamedAsync(views[0]), []);
        }
        foreach (var unlisted in views.Select(domain => domain.GuestFailure).OfType<Refusal>())
        {
            Fail("libvirt's stopped guests could not be listed", unlisted);
        }
        if (request.Work.Guest is not { } guest)
        {
            return BackupSelection.OfHost(domains, catalog.Reread(images: null), request.Excluded, context.Clock.GetUtcNow());
        }
        try
        {
            return BackupSelection.OfGuest(views, guest);
        }
        catch (Refusal) when (failures is not [])
        {
            // The guest may be where the lookup has failed, so that failure is the one to report.
            return new([], []);
        }
    }

    async Task<List<BackupDisk>> FindNamedAsync(DomainSurvey domain)
    {
        await using var node = context.Connect(domain.Node.Url);
        List<BackupDisk> found = [];
        Dictionary<string, DomainSurvey> writers = [];
        foreach (var name in request.Work.Disks!)
        {
            try
            {
                var top = await node.AskAsync(new GetVolumeRequest(name));
                var view = domain;
                // For the disk of a dead host, the SPM's refusal says how to release it.
                if (domain.OtherWritersOf(top).FirstOrDefault(domain.LiveHosts.Contains) is { } host)
                {
                    view = writers[host] = writers.GetValueOrDefault(host) ?? await domain.ReadOnAsync(context, host);
                }
                found.Add(view.Describe(top));
            }
            catch (Refusal unknown) when (request.IsAutomatic)
            {
                Fail($"'{name}' was not backed up", WithGuestAdvice(unknown, domain, name));
            }
            catch (Refusal unknown) when (unknown.Code == RefusalCode.NotFound)
            {
                throw WithGuestAdvice(unknown, domain, name);
            }
        }
        return [.. found.DistinctBy(disk => disk.Top.Volume)];
    }

    static Refusal WithGuestAdvice(Refusal unknown, DomainSurvey domain, string name)
    {
        if (unknown.Code != RefusalCode.NotFound || !domain.Disks.Any(disk => domain.Describe(disk.Top).HasGuest(name)))
        {
            return unknown;
        }
        return Refusal.NotFound($"'{name}' is a guest, not a disk. Back its disks up with --guest {Shell.Word(name)}.")
            .Because(unknown.Reason);
    }

    /// <summary>A backup of the outdated disk would become the newest one of the current disk.</summary>
    async Task LeaveOutDoublesAsync(BackupSelection selection)
    {
        var (all, own) = (context.Domains.All, domains[0].Node.Url);
        var uncovered = CoversHost || all.All(domain => domain.Url != own) ? [] : all.Where(domain => domain.Url != own);
        var answers = await DomainQuery.AskAsync(
            uncovered, (domain, _) => DomainSurvey.ReadAsync(context, domain), probe: DomainQuery.ProbeOf(context.Connect));
        List<DomainSurvey> surveyed = [.. domains, .. answers.Select(answer => answer.Value).OfType<DomainSurvey>()];
        foreach (var disk in context.Doubles is { } marks ? selection.Doubtful(surveyed, surveyed.Count >= all.Count, marks) : [])
        {
            selection.Chosen.Remove(disk);
            Fail($"'{disk.Name}' was not backed up", Refusal.Unavailable(
                "it was in several domains, and a domain that may have the current one does not respond."));
        }
        foreach (var (disk, rival) in selection.Doubles(surveyed))
        {
            selection.Chosen.Remove(disk);
            Fail($"'{disk.Name}' in domain '{disk.Domain.Node.Name}' was not backed up", Refusal.Conflict(
                $"'{rival.Name}' in domain '{rival.Domain.Node.Name}' has the same id, as after a restore while a domain was detached. "
                + "Delete the outdated one, which is normally in the domain that has returned. 'spm disk export' saves a copy."));
        }
    }

    async Task RunAutomaticAsync(BackupSelection selection, BackupCatalog catalog)
    {
        catalog.RemoveLeftovers();
        var named = request with { Work = request.Work with { Checkpoint = FreeCheckpoint() } };
        foreach (var twin in selection.Twins())
        {
            selection.Chosen.Remove(twin);
            Fail($"'{BackedUpDisk.Of(twin.Top)}' was not backed up", Refusal.Conflict(
                "several clones have that name, so their backups would be mixed up. Rename one with 'spm volume rename'."));
        }
        ReportSkipped(selection);
        await metric.BeginAsync(domains, selection);
        var groups = selection.Groups();
        // Prune all disks first: the first disk's backup may need the space that pruning the last one frees.
        foreach (var group in request.Keep is null ? [] : groups)
        {
            await WithLocksAsync(group, () => PruneAsync(group, catalog, reportsDamage: false));
        }
        foreach (var group in groups)
        {
            await WithLocksAsync(group, async () =>
            {
                var saved = await SaveAsync(await RefreshAsync(group), named, catalog);
                await PruneAsync(saved, catalog, reportsDamage: true);
            });
        }
    }

    string FreeCheckpoint()
    {
        var name = request.Work.Checkpoint;
        for (var count = 2; Path.Exists(Path.Combine(directory, name)); count++)
        {
            name = $"{request.Work.Checkpoint}-{count}";
        }
        if (name != request.Work.Checkpoint)
        {
            context.Note($"the directory already has a checkpoint '{request.Work.Checkpoint}', so this one is named '{name}'");
        }
        return name;
    }

    void ReportSkipped(BackupSelection selection)
    {
        foreach (var same in selection.Skipped.GroupBy(one => one.Why, one => one.Disk.Name))
        {
            Report?.Invoke($"skipped ({same.Key}): {string.Join(", ", same)}");
        }
        // A pattern may be meant for a domain that the run does not cover.
        foreach (var pattern in domains.Count < context.Domains.All.Count ? [] : selection.Unmatched)
        {
            context.Warn($"--exclude '{pattern}' matches no disk or guest.");
        }
    }

    /// <summary>A snapshot or a merge may have given a disk another top while the earlier guests were saved.</summary>
    async Task<List<BackupDisk>> RefreshAsync(List<BackupDisk> group)
    {
        List<BackupDisk> current = [];
        foreach (var disk in group)
        {
            current.Add(disk with { Top = await CurrentTopAsync(disk) });
        }
        return current;
    }

    async Task<VolumeReply> CurrentTopAsync(BackupDisk disk)
    {
        if (!VolumePart.IsTop(disk.Top) || disk.Top.Disk is not { } id)
        {
            return disk.Top;
        }
        try
        {
            await using var node = context.Connect(disk.Url);
            var found = await node.AskAsync(new GetVolumeRequest(id));
            return found.Disk == id && VolumePart.IsTop(found) ? found : disk.Top;
        }
        catch (Refusal)
        {
            // The backup of the disk reports the cause, after the other disks are saved.
            return disk.Top;
        }
    }

    /// <returns>The disks that were saved.</returns>
    async Task<List<BackupDisk>> SaveAsync(List<BackupDisk> group, BackupRequest named, BackupCatalog catalog)
    {
        using var backup = new GroupBackup(context, named, catalog, group);
        await context.WithBarAsync("backup", async progress =>
        {
            await backup.RunAsync(IsComplete(group), progress);
            return true;
        });
        foreach (var (disk, manifest, reply) in backup.Saved)
        {
            written.Add(reply with { DomainName = CoversHost ? disk.Domain.Node.Name : null });
            var kind = reply.Since is null ? "full" : "incremental";
            Report?.Invoke($"{disk.Name}: {kind} backup ({reply.Reason}), {SizeText.Format(manifest.FileBytes ?? 0)} in {reply.File}");
            if (backup.Plans.GetValueOrDefault(reply.Volume) is { IsDamaged: true } plan)
            {
                FailDamaged(disk.Name, plan.WhyFull);
            }
        }
        if (!request.IsAutomatic)
        {
            failures.AddRange(backup.Failures.Select(failure => failure.Cause));
            return [];
        }
        backup.Failures.ForEach(failure => Fail(failure.Disks, failure.Cause));
        var failed = backup.Failures.SelectMany(failure => failure.Disks).Select(disk => disk.Top.Volume);
        List<BackupDisk> saved = [.. backup.Saved.Select(one => one.Disk).ExceptBy(failed, disk => disk.Top.Volume)];
        await metric.SucceedAsync(saved);
        return saved;
    }

    /// <summary>False if one of the group's guests has a disk that may be in a domain that did not respond.</summary>
    bool IsComplete(List<BackupDisk> group)
    {
        var uuids = group.SelectMany(disk => disk.Guests).Select(guest => guest.Uuid).ToHashSet();
        var targets = views.SelectMany(domain => domain.Guests).Where(guest => uuids.Contains(guest.Uuid))
            .SelectMany(guest => guest.Disks.Where(disk => !disk.ReadOnly), (guest, disk) => (guest.Uuid, disk.Target, disk.Volume))
            .GroupBy(one => (one.Uuid, one.Target));
        return !hasSilentDomain || targets.All(target => target.Any(one => one.Volume is not null));
    }

    async Task PruneAsync(List<BackupDisk> disks, BackupCatalog catalog, bool reportsDamage)
    {
        if (request.Keep is not { } keep)
        {
            return;
        }
        foreach (var disk in disks)
        {
            var (current, name) = (catalog.Reread([disk.Top.Image]), BackedUpDisk.Of(disk.Top));
            var (deleted, damage) = await new BackupPruning(context, keep).RunAsync(current, current.DiskOf(disk.Top));
            if (deleted is not [])
            {
                Report?.Invoke($"{name}: pruned {string.Join(", ", deleted.Select(one => one.Manifest.Checkpoint).Reverse())}");
            }
            if (damage is not null && reportsDamage)
            {
                FailDamaged($"{name}", damage);
            }
        }
    }

    async Task WithLocksAsync(List<BackupDisk> group, Func<Task> act)
    {
        List<IDisposable> locks = [];
        try
        {
            foreach (var image in group.Select(disk => disk.Top.Image).Distinct())
            {
                locks.Add(BackupDirectory.Lock(directory, image));
            }
            await act();
        }
        catch (Exception failed) when (failed is Refusal or IOException or UnauthorizedAccessException
            && !context.Stop.IsCancellationRequested)
        {
            Fail(group, failed);
        }
        finally
        {
            locks.ForEach(held => held.Dispose());
        }
    }

    void FailDamaged(string disk, string problem) => Fail($"some backups of '{disk}' cannot be restored", Refusal.Damaged(
        $"{problem}. 'spm backup verify {Shell.Word(directory)}' shows which; they do not count towards --keep."));

    void Fail(IEnumerable<BackupDisk> disks, Exception why) => Fail(string.Join(", ", disks.Select(disk => $"'{disk.Name}'")), why);

    void Fail(string what, Exception why) =>
        failures.Add(new Refusal((why as Refusal)?.Code ?? RefusalCode.Unavailable, $"{what}: {why.Message}"));
}
