using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Decides which disk or guest a name means if the backups have several of that name.</summary>
/// <remarks>It means the one that has taken the name over. If none has it now, it means the one that had it last in one domain.</remarks>
/// <param name="readChosen">Returns the domain that the user has named, or null.</param>
sealed class Namesakes(WorkflowContext context, Func<Task<RestoreTarget?>> readChosen)
{
    Survey? survey;

    /// <summary>The guest that has a name now. A registered one comes before one that only this host's libvirt defines.</summary>
    /// <returns>Null if there is none, there are several, or the pool cannot tell.</returns>
    public async Task<Guid?> GuestNamedAsync(string name)
    {
        try
        {
            var domains = (await SurveyAsync()).Domains.FindAll(domain => !domain.IsLocal);
            var named = await RegisteredAsAsync(name, domains);
            if (named.Count == 0)
            {
                named = await GuestsNamedAsync(name, domains);
            }
            return named.Count == 1 ? named.Single() : null;
        }
        catch (Refusal)
        {
            // The names in the backups still count, and a restore in place checks its target by itself.
            return null;
        }
    }

    /// <summary>The backups of the disks that have a name now, whatever their names were then.</summary>
    public async Task<List<StoredBackup>> OfDisksNamedAsync(string name, BackupCatalog catalog)
    {
        var volumes = (await SurveyAsync()).Domains.SelectMany(domain => domain.Volumes);
        var tops = volumes.Where(one => VolumePart.IsTop(one) && one.Alias == name).ToList();
        return [.. catalog.All.Where(one => tops.Exists(one.Manifest.IsCertainlyOf))];
    }

    /// <param name="backups">Each disk's newest first.</param>
    /// <returns>The backups of one disk, or all of them if the user has to choose.</returns>
    public async Task<List<StoredBackup>> NarrowAsync(string name, List<StoredBackup> backups)
    {
        var pool = await SurveyAsync();
        bool HasName(RestoreTarget domain, StoredBackup backup) =>
            domain.Volumes.Any(one => VolumePart.IsTop(one) && one.Alias == name && backup.Manifest.IsOf(one));

        var candidates = backups.GroupBy(one => one.Disk.Branch ?? one.Disk.Image).Select(disk =>
            new Candidate(disk.Key, pool.Domains.Exists(one => HasName(one, disk.First())), [.. disk.Select(BackupOrigins.Checkpoint.Of)])
            {
                IsInChosenDomain = pool.Chosen is { } chosen && HasName(chosen, disk.First()),
            });
        var id = Choose("disks", name, [.. candidates], pool);
        return backups.FindAll(one => id is null || (one.Disk.Branch ?? one.Disk.Image) == id);
    }

    /// <param name="archives">The newest first.</param>
    /// <returns>The archives of one guest, or all of them if the user has to choose.</returns>
    public async Task<List<StoredArchive>> NarrowAsync(string name, List<StoredArchive> archives, BackupCatalog catalog)
    {
        var pool = await SurveyAsync();
        var domains = pool.Domains.FindAll(domain => !domain.IsLocal);
        var named = await GuestsNamedAsync(name, domains);
        var tops = domains.SelectMany(domain => domain.Volumes).Where(VolumePart.IsTop).ToList();
        bool HasDisks(StoredArchive archive) =>
            archive.BackupsIn(catalog).Exists(one => one.Folder == archive.Folder && tops.Exists(one.Manifest.IsOf));

        var candidates = archives.GroupBy(one => one.Uuid).Select(guest =>
            new Candidate($"{guest.Key}", named.Contains(guest.Key), [.. guest.Select(one => BackupOrigins.Checkpoint.Of(one, catalog))])
            {
                // Another host may define it without having registered it.
                MayHaveName = HasDisks(guest.First()),
            });
        var uuid = Choose("guests", name, [.. candidates], pool);
        return archives.FindAll(one => uuid is null || $"{one.Uuid}" == uuid);
    }

    /// <summary>Whether all backups of one were taken before the first of the other.</summary>
    static bool Precedes(Candidate earlier, Candidate later)
    {
        var (before, after) = (earlier.Checkpoints, later.Checkpoints);
        if (before.Concat(after).Any(one => one.Backups is []))
        {
            return false;
        }
        var sharesCheckpoint = after.IntersectBy(before.Select(one => one.Name), one => one.Name).Any();
        return !sharesCheckpoint && before.Max(one => one.Taken) < after.Min(one => one.Taken);
    }

    /// <summary>Whether one took the name over in a domain, after the other's last backup.</summary>
    static bool Succeeds(Candidate later, Candidate earlier) =>
        !earlier.MayHaveName && later.WasInLastDomainOf(earlier) && Precedes(earlier, later);

    /// <summary>Two that had the name side by side stay rivals after one is lost, because the user may want the lost one back.</summary>
    static bool Displaces(Candidate holder, Candidate other, Survey pool)
    {
        if (holder.WasInLastDomainOf(other))
        {
            return Precedes(other, holder) || Precedes(holder, other);
        }
        if (holder.IsInChosenDomain)
        {
            return true;
        }
        var wasInChosenDomain = pool.Chosen is { } chosen && other.Checkpoints[0].Domains.Contains(chosen.Domain.Domain);
        return !wasInChosenDomain && !pool.HasSilentDomain && Precedes(other, holder);
    }

    async Task<Survey> SurveyAsync()
    {
        if (survey is null)
        {
            var chosen = await readChosen();
            var others = (await RestoreTarget.OthersAsync(context, chosen)).Select(other => other.Value).ToList();
            survey = new Survey(chosen, [.. others.Prepend(chosen).OfType<RestoreTarget>()], others.Contains(null));
        }
        return survey;
    }

    string? Choose(string kind, string name, List<Candidate> candidates, Survey pool)
    {
        List<Candidate> Winners(IEnumerable<Candidate> among, Func<Candidate, Candidate, bool> beats) =>
            [.. among.Where(one => candidates.TrueForAll(other => other == one || beats(one, other)))];

        var holders = candidates.FindAll(one => one.IsInChosenDomain);
        if (holders is [])
        {
            holders = candidates.FindAll(one => one.HasName);
        }
        if (holders.Count > 1)
        {
            return null;
        }
        var meant = holders is [] ? Winners(candidates, Succeeds) : Winners(holders, (one, other) => Displaces(one, other, pool));
        var reason = holders is [] ? "had that name last" : "has that name now";
        if (meant is not [var only])
        {
            return null;
        }
        var others = string.Join(", ", candidates.Where(one => one != only).Select(one => one.Id));
        context.Note($"the backups have several {kind} named '{name}'; using {only.Id}, which {reason}, and not {others}");
        return only.Id;
    }

    async Task<HashSet<Guid>> RegisteredAsAsync(string name, List<RestoreTarget> domains)
    {
        HashSet<Guid> named = [];
        foreach (var domain in domains)
        {
            await using var node = context.Connect(domain.Url!);
            named.UnionWith((await node.DefinitionsAsync()).Where(guest => guest.Name == name).Select(guest => guest.Uuid));
        }
        return named;
    }

    async Task<HashSet<Guid>> GuestsNamedAsync(string name, List<RestoreTarget> domains)
    {
        var named = await RegisteredAsAsync(name, domains);
        foreach (var domain in domains)
        {
            await using var node = context.Connect(domain.Url!);
            var users = await GuestLookup.ReadAsync(context, node, DiskSummary.Of(domain.Volumes));
            named.UnionWith(users.Where(guest => guest.Name == name).Select(guest => guest.Uuid));
        }
        return named;
    }

    /// <param name="Checkpoints">The newest first.</param>
    sealed record Candidate(string Id, bool HasName, List<BackupOrigins.Checkpoint> Checkpoints)
    {
        public bool MayHaveName { get; init; }

        /// <summary>It has the name in the domain that the user has named.</summary>
        public bool IsInChosenDomain { get; init; }

        public bool WasInLastDomainOf(Candidate other) =>
            Checkpoints.Exists(one => one.Domains.Intersect(other.Checkpoints[0].Domains).Any());
    }

    /// <param name="Domains">Those that respond, including the chosen one.</param>
    sealed record Survey(RestoreTarget? Chosen, List<RestoreTarget> Domains, bool HasSilentDomain);
}
