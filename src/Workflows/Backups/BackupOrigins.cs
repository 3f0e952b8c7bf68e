namespace OvirtSpm.Workflows.Backups;

/// <summary>Decides, by the domains that backups were taken in, whether the newest one can be restored without asking.</summary>
/// <remarks>
/// A disk or guest that is restored in a second pool keeps its id, because the original may be lost. If the original lives on, both may
/// write to one backup directory. The user has to choose unless the newest backup is from this pool, and the other domain has
/// not taken turns with it.
/// </remarks>
/// <param name="readAttached">Returns the UUIDs of the host's domains.</param>
sealed class BackupOrigins(Func<Task<HashSet<string>>> readAttached)
{
    /// <summary>A domain that has written no backup of a disk for this long is assumed not to have it any more.</summary>
    public static readonly TimeSpan DomainTurn = TimeSpan.FromDays(8);

    public Action<string>? Note { get; init; }

    /// <param name="readChosen">Returns the domain that the user has named, or null.</param>
    public static BackupOrigins Of(WorkflowContext context, Func<Task<RestoreTarget?>> readChosen) => new(async () =>
        [.. (await RestoreTarget.AnsweringAsync(context, await readChosen())).Select(target => target.Domain.Domain)])
    {
        Note = context.Note,
    };

    /// <summary>A copy in another pool may have renamed a series, while the original still has this name.</summary>
    /// <returns>The backups that were taken under this name, unless the disk has merely moved since.</returns>
    public async Task<List<StoredBackup>> NamedInOtherPoolAsync(BackupCatalog catalog, string? name)
    {
        var renamed = catalog.All.GroupBy(one => (one.Disk, one.Manifest.Domain))
            .Where(inDomain => name is not null && inDomain.Key.Domain is not null && inDomain.Key.Disk.Alias != name
                && inDomain.First().Manifest.Alias == name).ToList();
        var attached = renamed is [] ? [] : await readAttached();
        bool IsHere(StoredBackup one) => attached.Contains(one.Manifest.Domain ?? "");
        bool HasMoved(StoredBackup last, StoredBackup newest) =>
            IsHere(last) ? IsHere(newest) : newest.Manifest.Taken - last.Manifest.Taken >= DomainTurn;

        renamed.RemoveAll(inDomain => HasMoved(inDomain.First(), catalog.Of(inDomain.Key.Disk)[0]));
        return [.. renamed.SelectMany(backups => backups)];
    }

    /// <param name="what">The disk or guest, as the message names it.</param>
    /// <param name="newestFirst">Its checkpoints.</param>
    /// <exception cref="Refusal">The newest checkpoint may be that of a copy in another pool.</exception>
    public async Task RequireOneAsync(string what, IReadOnlyList<Checkpoint> newestFirst)
    {
        var newest = newestFirst[0];
        var rivals = newestFirst.Where(one => one.Domains.Any() && newest.Domains.Any() && !one.Domains.Intersect(newest.Domains).Any())
            .ToList();
        if (rivals is [])
        {
            return;
        }
        var attached = await readAttached();
        bool IsRecent(Checkpoint one) => newest.Taken - one.Taken < DomainTurn;
        bool IsHere(Checkpoint one) => attached.Overlaps(one.Domains);
        string Describe(Checkpoint one) => $"--checkpoint {Shell.Word(one.Name)} ({one.Taken.UtcDateTime:yyyy-MM-dd HH:mm} UTC, "
            + $"{(one.Backups[0].Host is { } host ? $"host '{host}', " : "")}domain {one.Domains.First()}, "
            + $"{(IsHere(one) ? "attached here" : "not attached here")})";

        var candidates = rivals.Where(one => IsHere(one) ? !IsHere(newest) : IsRecent(one)).DistinctBy(one => one.Domains.First()).ToList();
        if (candidates is [])
        {
            return;
        }
        // A domain that the disk has left wrote its backups in one stretch. A copy in another pool goes on writing.
        bool Alternates(Checkpoint rival) => newestFirst.SkipWhile(one => one != rival).SkipWhile(one => !IsHere(one))
            .Any(one => !IsHere(one) && one.Domains.Intersect(rival.Domains).Any());

        if (!IsHere(newest) || candidates.Exists(Alternates))
        {
            throw Refusal.Conflict($"{what} was backed up in several storage domains, so it has either moved or has a copy in another "
                + $"pool. Select a backup with {string.Join(" or ", candidates.Prepend(newest).Select(Describe))}.");
        }
        Note?.Invoke($"{what} has moved, so its newest backup is used. The last one from before is "
            + string.Join(" or ", candidates.Select(Describe)));
    }

    /// <param name="Backups">The backup of each disk. Those of earlier releases name no domain.</param>
    public sealed record Checkpoint(string Name, IReadOnlyList<BackupManifest> Backups)
    {
        public IEnumerable<string> Domains => Backups.Select(backup => backup.Domain).OfType<string>();

        public DateTimeOffset Taken => Backups.Max(backup => backup.Taken);

        public static Checkpoint Of(StoredBackup backup) => new(backup.Manifest.Checkpoint, [backup.Manifest]);

        public static Checkpoint Of(StoredArchive archive, BackupCatalog catalog) =>
            new(archive.Checkpoint, archive.BackupsIn(catalog).ConvertAll(backup => backup.Manifest));
    }
}
