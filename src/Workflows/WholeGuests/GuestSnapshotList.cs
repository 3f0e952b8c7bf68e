using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>One snapshot of a guest, and the disks that have it.</summary>
/// <param name="HasEntry">The guest's record has an entry for it.</param>
sealed record FoundSnapshot(string Name, DateTimeOffset Taken, string State, IReadOnlyList<PlacedDisk> Disks, bool HasEntry)
{
    public GuestSnapshotReply Describe() => new(Name, Taken, State, [.. Disks.Select(disk => disk.Name)]);
}

/// <summary>H33: compares the snapshots in a guest's record with those of its disks.</summary>
sealed class GuestSnapshotList(WholeGuest guest, IReadOnlyDictionary<PlacedDisk, SnapshotsReply> chains)
{
    /// <summary>The guest's writable disks, and those that it had at some snapshot.</summary>
    public IReadOnlyDictionary<PlacedDisk, SnapshotsReply> Chains => chains;

    /// <param name="find">Returns the disk with an id, or null.</param>
    public static async Task<GuestSnapshotList> ReadAsync(
        WorkflowContext context, WholeGuest guest, Func<string, PlacedDisk?> find, bool? withInternal = null)
    {
        var disks = guest.DiskIds.Select(find).OfType<PlacedDisk>().ToList();
        var chains = await Task.WhenAll(disks.Select(disk => disk.SnapshotsAsync(context, withInternal)));
        return new(guest, disks.Zip(chains).ToDictionary());
    }

    /// <summary>A merge of a lower snapshot from the same second advances a snapshot's time by one.</summary>
    /// <returns>The latest time that the newest snapshot of a disk can ever show.</returns>
    public static DateTimeOffset LatestTimeOf(SnapshotsReply chain) =>
        chain.Snapshots.Select((snapshot, depth) => snapshot.Taken.AddSeconds(depth)).Max();

    /// <summary>The finished entries whose snapshot no disk has any more. They count only if every domain has answered.</summary>
    public List<SnapshotEntry> Lost()
    {
        // A revert or restore that is under way decides later, and a missing disk may be in a domain that this host lacks.
        if (guest.Reply.State == DefinitionReply.Moving || Current().Count() < guest.Reply.Disks.Count)
        {
            return [];
        }
        return [.. guest.Record.Snapshots.Where(entry => entry.Disks is not null && OfEntry(entry).Disks is [])];
    }

    /// <returns>Newest first.</returns>
    public List<FoundSnapshot> All(PoolDisks pool) => Without(pool.IsComplete ? Lost() : []);

    List<FoundSnapshot> Without(List<SnapshotEntry> lost)
    {
        var entries = guest.Record.Snapshots.Except(lost).ToList();
        var plain = Current().SelectMany(disk => chains[disk].Snapshots).Select(snapshot => snapshot.Name).Distinct()
            .Where(name => !SnapshotLabel.IsTemporaryName(name)).Except(entries.Select(entry => entry.Name));
        return [.. Enumerable.Reverse(entries).Select(OfEntry).Concat(plain.Select(OfDisks)).OrderByDescending(one => one.Taken)];
    }

    /// <param name="among">By default, the lost entries count too.</param>
    public FoundSnapshot Get(string name, List<FoundSnapshot>? among = null) =>
        (among ?? Without([])).Find(one => one.Name == name) ?? throw Refusal.NotFound(
            $"guest '{guest.Name}' has no snapshot '{name}'. 'spm snapshot list --guest {guest.Word}' shows its snapshots.");

    public SnapshotReply? Of(PlacedDisk disk, string name) => chains[disk].Snapshots.FirstOrDefault(one => one.Name == name);

    IEnumerable<PlacedDisk> Current() => chains.Keys.Where(disk => guest.Reply.Disks.Contains(disk.Id));

    FoundSnapshot OfEntry(SnapshotEntry entry)
    {
        if (entry.Disks is not { } times)
        {
            return new(entry.Name, entry.Taken, GuestSnapshotReply.Incomplete, WithName(entry.Name), HasEntry: true);
        }
        var disks = chains.Keys.Where(disk => times.TryGetValue(disk.Id, out var latest) && Of(disk, entry.Name)?.Taken <= latest).ToList();
        // A disk that was detached and deleted is not missed.
        var expected = times.Keys.Count(id => guest.Reply.Disks.Contains(id) || chains.Keys.Any(disk => disk.Id == id));
        var state = IsWhole(disks, entry.Name, Math.Max(1, expected)) ? GuestSnapshotReply.Complete : GuestSnapshotReply.Incomplete;
        return new(entry.Name, entry.Taken, state, disks, HasEntry: true);
    }

    FoundSnapshot OfDisks(string name)
    {
        var disks = WithName(name);
        var state = IsWhole(disks, name, guest.Reply.Disks.Count) ? GuestSnapshotReply.DisksOnly : GuestSnapshotReply.Incomplete;
        return new(name, disks.Max(disk => Of(disk, name)!.Taken), state, disks, HasEntry: false);
    }

    List<PlacedDisk> WithName(string name) => [.. Current().Where(disk => Of(disk, name) is not null)];

    bool IsWhole(List<PlacedDisk> disks, string name, int expected) =>
        disks.Count == expected && disks.TrueForAll(disk => Of(disk, name)!.State == "ready");
}
