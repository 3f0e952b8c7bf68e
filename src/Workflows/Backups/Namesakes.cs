using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Decides which disk or guest a name means if the backups have several of that name.</summary>
/// <remarks>It means the one that has the name now. If none has, it means the one that had it last in one domain.</remarks>
/// <param name="readChosen">Returns the domain that the user has named, or null.</param>
/// <param name="inPlace">A disk is to be replaced, so only the domain that the user has named counts.</param>
sealed class Namesakes(WorkflowContext context, Func<Task<RestoreTarget?>> readChosen, bool inPlace = false)
{
    /// <param name="backups">Each disk's newest first.</param>
    /// <returns>The backups of one disk, or all of them if the user has to choose.</returns>
    public async Task<List<StoredBackup>> NarrowAsync(string name, List<StoredBackup> backups)
    {
        var chosen = await readChosen();
        var domains = inPlace && chosen is not null ? [chosen] : await RestoreTarget.AnsweringAsync(context, chosen);
        var named = domains.SelectMany(domain => domain.Volumes).Where(one => VolumePart.IsTop(one) && one.Alias == name).ToList();
        var candidates = backups.GroupBy(one => one.Disk.Branch ?? one.Disk.Image).Select(disk =>
            new Candidate(disk.Key, named.Exists(disk.First().Manifest.IsOf), [.. disk.Select(BackupOrigins.Checkpoint.Of)]));
        var id = Choose("disks", name, [.. candidates]);
        return backups.FindAll(one => id is null || (one.Disk.Branch ?? one.Disk.Image) == id);
    }

    /// <param name="archives">The newest first.</param>
    /// <returns>The archives of one guest, or all of them if the user has to choose.</returns>
    public async Task<List<StoredArchive>> NarrowAsync(string name, List<StoredArchive> archives, BackupCatalog catalog)
    {
        var domains = (await RestoreTarget.AnsweringAsync(context, await readChosen())).FindAll(domain => !domain.IsLocal);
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
        var uuid = Choose("guests", name, [.. candidates]);
        return archives.FindAll(one => uuid is null || $"{one.Uuid}" == uuid);
    }

    /// <summary>Whether one took the name over in a domain, after the other's last backup.</summary>
    static bool Succeeds(Candidate later, Candidate earlier)
    {
        var (before, after) = (earlier.Checkpoints, later.Checkpoints);
        if (earlier.MayHaveName || before.Concat(after).Any(one => one.Backups is []))
        {
            return false;
        }
        var sharesDomain = after.Exists(one => one.Domains.Intersect(before[0].Domains).Any());
        var sharesCheckpoint = after.IntersectBy(before.Select(one => one.Name), one => one.Name).Any();
        return sharesDomain && !sharesCheckpoint && before.Max(one => one.Taken) < after.Min(one => one.Taken);
    }

    string? Choose(string kind, string name, List<Candidate> candidates)
    {
        var meant = candidates.FindAll(one => one.HasName);
        var reason = "has that name now";
        if (meant is [])
        {
            meant = candidates.FindAll(one => candidates.TrueForAll(other => other == one || Succeeds(one, other)));
            reason = "had that name last";
        }
        if (meant is not [var only])
        {
            return null;
        }
        var others = string.Join(", ", candidates.Where(one => one != only).Select(one => one.Id));
        context.Note($"the backups have several {kind} named '{name}'; using {only.Id}, which {reason}, and not {others}");
        return only.Id;
    }

    async Task<HashSet<Guid>> GuestsNamedAsync(string name, List<RestoreTarget> domains)
    {
        HashSet<Guid> named = [];
        foreach (var domain in domains)
        {
            await using var node = context.Connect(domain.Url!);
            named.UnionWith((await node.DefinitionsAsync()).Where(guest => guest.Name == name).Select(guest => guest.Uuid));
            var users = await GuestLookup.ReadAsync(context, node, DiskSummary.Of(domain.Volumes));
            named.UnionWith(users.Where(guest => guest.Name == name).Select(guest => guest.Uuid));
        }
        return named;
    }

    /// <param name="Checkpoints">The newest first.</param>
    sealed record Candidate(string Id, bool HasName, List<BackupOrigins.Checkpoint> Checkpoints)
    {
        public bool MayHaveName { get; init; }
    }
}
