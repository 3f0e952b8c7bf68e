using System.IO.Enumeration;
using OvirtSpm.Guests.Runs;

namespace OvirtSpm.Workflows.Backups;

/// <summary>The disks of one backup run. It depends only on the domains' state, the earlier backups and the time.</summary>
sealed record BackupSelection(List<BackupDisk> Chosen, List<SkippedDisk> Skipped)
{
    /// <summary>A stopped disk is left to another host if that host backed it up within this time.</summary>
    static readonly TimeSpan OtherHostsTurn = TimeSpan.FromHours(30);

    static readonly TimeSpan ClockSkew = TimeSpan.FromHours(1);

    /// <summary>The patterns of <c>--exclude</c> that match nothing.</summary>
    public List<string> Unmatched { get; init; } = [];

    /// <summary>The selection of <c>--all</c>.</summary>
    /// <param name="excluded">Name patterns of the disks and guests to skip.</param>
    public static BackupSelection OfHost(
        IReadOnlyList<DomainSurvey> domains, BackupCatalog catalog, IReadOnlyList<string> excluded, DateTimeOffset now)
    {
        var disks = DisksOf(domains);
        var orphans = catalog.All.Where(one => one.IsAutomatic)
            .ExceptBy(disks.Select(disk => catalog.DiskOf(disk.Top)), one => one.Disk).ToList();
        var skipped = disks.Select(disk => Skip(disk, LastBackupOf(disk.Top, catalog, orphans), excluded, now))
            .OfType<SkippedDisk>().ToList();

        // H13: a guest is saved as a whole, even if another host was the last to back up one of its disks.
        var guests = disks.Except(skipped.Select(one => one.Disk)).SelectMany(disk => disk.GuestKeys()).ToHashSet();
        skipped.RemoveAll(one => one.Reason is SkipReason.NoGuest or SkipReason.OtherHostsTurn && guests.Overlaps(one.Disk.GuestKeys()));

        return new([.. disks.Except(skipped.Select(one => one.Disk))], skipped)
        {
            Unmatched = [.. excluded.Where(pattern => !disks.Exists(disk => Matches(pattern, disk)))],
        };
    }

    /// <summary>The disks that a running guest has open, or else those in the definition of a stopped one.</summary>
    /// <exception cref="Refusal">The guest is unknown, or another host uses its disk.</exception>
    public static BackupSelection OfGuest(IReadOnlyList<DomainSurvey> domains, string name)
    {
        var disks = DisksOf(domains).FindAll(disk => disk.HasGuest(name) && disk.Top is { Role: not "template", Format: not "tree" });
        if (disks.Exists(disk => disk.IsWrittenHere && disk.WatchedAs == name))
        {
            // The node of a local domain watches no guest, and QEMU can open its disks without an activation.
            var open = disks.Where(disk => disk.IsHeldHere || LocalDomain.Is(disk.Domain.Status.Kind));
            return new([.. open.Where(disk => (disk.WatchedAs ?? name) == name)], []);
        }
        var host = domains[0].Status.Name;
        if (disks is [])
        {
            throw Refusal.NotFound($"host '{host}' has no guest '{name}' with disks in this pool. If it is stopped and defined on "
                + "another host, specify that host with --on.");
        }
        if (disks.Find(disk => disk is { Top.ActiveOn: not [], WatchedAs: null, IsWrittenHere: false }) is { } active)
        {
            throw Refusal.NotFound($"guest '{name}' does not run on host '{host}', but its disk '{active.Name}' is active on "
                + $"{string.Join(", ", DiskSummary.HostsOf(active.Top))}. Repeat the backup once the disk is released there.");
        }
        return new(disks, []);
    }

    /// <summary>The chosen disks that share their image and name with another disk, so that their backups would be mixed up.</summary>
    public List<BackupDisk> Twins() => Chosen.FindAll(disk => disk.Domain.Disks.Count(other =>
        other.Top.State == "ready" && BackedUpDisk.Of(other.Top) == BackedUpDisk.Of(disk.Top)) > 1);

    /// <summary>
    /// The chosen disks whose id another domain has too, as after a lost domain has returned, unless a guest runs only on this one.
    /// </summary>
    public List<(BackupDisk Disk, BackupDisk Rival)> Doubles(IReadOnlyList<DomainSurvey> domains)
    {
        // A definition proves nothing, because only the host of the restore has corrected its paths.
        static bool Replaces(BackupDisk disk, BackupDisk other) =>
            disk is { IsWrittenHere: true, WatchedAs: not null } && other.Top.ActiveOn is [];

        var tops = DisksOf(domains).Where(disk => disk.Top.State == "ready" && VolumePart.IsTop(disk.Top))
            .ToLookup(disk => disk.Top.DiskId);
        return
        [
            .. from disk in Chosen.Where(disk => VolumePart.IsTop(disk.Top))
               from rival in tops[disk.Top.DiskId].Where(one => one.Url != disk.Url && !Replaces(disk, one)).Take(1)
               select (disk, rival),
        ];
    }

    /// <summary>The chosen disks that are not in use, and whose double may be in a silent domain. Outdated marks are removed.</summary>
    /// <param name="isComplete">All domains of the host have responded.</param>
    public List<BackupDisk> Doubtful(IReadOnlyList<DomainSurvey> domains, bool isComplete, DoubleMarks marks)
    {
        static Guid IdOf(BackupDisk disk) => Guid.TryParse(disk.Top.DiskId, out var id) ? id : Guid.Empty;

        if (!isComplete)
        {
            return Chosen.FindAll(disk => disk.Top.ActiveOn is [] && marks.Has(IdOf(disk)));
        }
        DisksOf(domains).CountBy(IdOf).Where(id => id.Value == 1 && marks.Has(id.Key)).ToList().ForEach(id => marks.Remove(id.Key));
        return [];
    }

    /// <summary>H13: the disks of a guest form one group, across domains. So do two guests that share a disk.</summary>
    public List<List<BackupDisk>> Groups()
    {
        List<(HashSet<string> Guests, List<BackupDisk> Disks)> groups = [];
        foreach (var disk in Chosen.DistinctBy(disk => (disk.Url, disk.Top.Volume)))
        {
            var keys = disk.GuestKeys().ToList();
            var related = groups.FindAll(group => group.Guests.Overlaps(keys));
            groups.RemoveAll(related.Contains);
            groups.Add(([.. related.SelectMany(group => group.Guests), .. keys], [.. related.SelectMany(group => group.Disks), disk]));
        }
        return groups.ConvertAll(group => group.Disks);
    }

    static List<BackupDisk> DisksOf(IReadOnlyList<DomainSurvey> domains) =>
        [.. domains.SelectMany(domain => domain.Disks.Select(disk => domain.Describe(disk.Top)))];

    static BackupManifest? LastBackupOf(VolumeReply top, BackupCatalog catalog, List<StoredBackup> orphans)
    {
        if (catalog.SeriesOf(catalog.DiskOf(top)) is [var newest, ..])
        {
            return newest.Manifest;
        }
        // After a rename and a snapshot, only the id connects a disk with its backups.
        return VolumePart.IsTop(top) ? orphans.Find(one => one.Manifest.Snapshot != true && one.Manifest.IsOf(top))?.Manifest : null;
    }

    /// <returns>Null if this host backs the disk up.</returns>
    static SkippedDisk? Skip(BackupDisk disk, BackupManifest? last, IReadOnlyList<string> excluded, DateTimeOffset now)
    {
        if (excluded.Any(pattern => Matches(pattern, disk)))
        {
            return new(disk, SkipReason.Excluded);
        }
        if (disk.Top.Role == "template")
        {
            return new(disk, SkipReason.Template);
        }
        if (disk.Top.Format == "tree")
        {
            return new(disk, SkipReason.ContainerTree);
        }
        if (disk.IsHeldHere)
        {
            return null;
        }
        var age = now - last?.Taken;
        var isOverdue = age > OtherHostsTurn || age < -ClockSkew;
        if (disk.Top.ActiveOn is not [])
        {
            return new(disk, SkipReason.ActiveElsewhere, last, isOverdue);
        }
        if (last is null)
        {
            var hasGuest = disk.WatchedAs is not null || disk.OwnGuests.Any();
            return hasGuest ? null : new(disk, SkipReason.NoGuest);
        }
        if (last.Host == disk.Domain.Status.Name || isOverdue || !disk.Domain.LiveHosts.Contains(last.Host ?? ""))
        {
            return null;
        }
        return new(disk, SkipReason.OtherHostsTurn, last);
    }

    static bool Matches(string pattern, BackupDisk disk)
    {
        if (BackupCatalog.IsImage(pattern, disk.Top.DiskId) || BackupCatalog.IsImage(pattern, disk.Top.Volume))
        {
            return true;
        }
        string?[] names = [disk.Top.Alias, disk.WatchedAs, .. disk.OwnGuests.Select(guest => guest.Name)];
        return names.Any(name => FileSystemName.MatchesSimpleExpression(pattern, name, ignoreCase: false));
    }
}
