using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.Guests.Store;

/// <summary>H18: each host announces the guests' records that it writes, so that the others read only those again.</summary>
/// <remarks>
/// A host's sector has the form of <see cref="SlotChanges"/>, with the generation of its host id as the epoch. The upper
/// half of the count is the generation in which its series began, and a series continues across restarts while it has no gap. Release 1.4.0
/// has zero there, and begins anew in each generation.
/// </remarks>
sealed class RecordChanges(Membership membership)
{
    /// <summary>ENOSPC, as the storage reports it in an <see cref="IOException"/>.</summary>
    const int NoSpace = 28;

    const int SeriesShift = 32;

    readonly SemaphoreSlim writing = new(1);
    SlotChanges? own;

    /// <summary>The last generation in which this host's sector was valid.</summary>
    ulong? announcingIn;

    /// <summary>The last generation in which this host has written a record without announcing it.</summary>
    ulong? gapIn;

    IControlArea Area => membership.ControlArea;

    /// <returns>The keys of the records that may differ; null if any may.</returns>
    public static IReadOnlySet<int>? Between(Dictionary<int, SlotChanges> earlier, Dictionary<int, SlotChanges> later)
    {
        if (!earlier.Keys.All(later.ContainsKey))
        {
            return null;
        }
        HashSet<int> keys = [];
        foreach (var (host, changes) in later)
        {
            if (Since(earlier.GetValueOrDefault(host), changes) is not { } changed)
            {
                return null;
            }
            keys.UnionWith(changed);
        }
        return keys;
    }

    /// <returns>The announcements by host id. Null if a node makes none, because it is starting.</returns>
    public async Task<Dictionary<int, SlotChanges>?> ReadAsync()
    {
        var records = (await new HostRecordStore(Area).ReadAllAsync()).Select(pair => pair.Newest).OfType<HostRecord>().ToList();
        if (records is [])
        {
            return null;
        }
        var sectors = new byte[records.Max(record => record.Host) * Area.SectorSize];
        await Area.Spm.ReadAsync(SpmLayout.RecordChangesOffsetBytes, sectors);
        Dictionary<int, SlotChanges> byHost = [];
        // A command that runs without a node has no address, and writes no guest's record.
        foreach (var node in records.Where(record => record.Url.Length > 0))
        {
            var sector = sectors.AsMemory((node.Host - 1) * Area.SectorSize, Area.SectorSize);
            if (Parse(sector.Span, node.Generation) is not { } changes)
            {
                return null;
            }
            byHost[node.Host] = changes;
        }
        return byHost;
    }

    /// <summary>Tells the other hosts that this one announces its writes. Each generation of its host id needs that once.</summary>
    public async Task BeginAsync()
    {
        using var turn = await writing.EnterAsync();
        if (own?.Epoch != membership.Generation)
        {
            await TryAnnounceAsync(SlotChanges.NoKey);
        }
    }

    /// <summary>Runs one write at a time, because readers take all but the newest announced write to be complete.</summary>
    public async Task WriteAsync(Guid volume, Func<Task> write)
    {
        using var turn = await writing.EnterAsync();
        try
        {
            await AnnounceAsync(SlotChanges.KeyOf(volume));
        }
        catch (IOException full) when (full.HResult == NoSpace && announcingIn != membership.Generation)
        {
            // The sector has no block in a full file system. The other hosts rely on no announcement of this one then.
            gapIn = membership.Generation;
        }
        await write();
        await TryAnnounceAsync(SlotChanges.NoKey);
    }

    /// <param name="earlier">Null for a host that had never joined.</param>
    static IReadOnlySet<int>? Since(SlotChanges? earlier, SlotChanges later)
    {
        earlier ??= NewSeries(later.Pool, generation: 1);
        var continues = SeriesOf(later) > 0 && SeriesOf(later) == SeriesOf(earlier);
        return later.Since(continues ? earlier with { Epoch = later.Epoch } : earlier);
    }

    static ulong SeriesOf(SlotChanges changes) => changes.Count >> SeriesShift;

    static SlotChanges NewSeries(Guid pool, ulong generation) =>
        new(pool, generation, generation << SeriesShift, new([.. Enumerable.Repeat(SlotChanges.NoKey, SlotChanges.Capacity)]));

    async Task TryAnnounceAsync(int key)
    {
        try
        {
            await AnnounceAsync(key);
        }
        catch (Exception failed) when (failed is IOException or Refusal)
        {
            // The other hosts only read more than they need to.
            DiagnosticLog.Tasks.Debug($"the changes of guests' records are not announced: {failed.Message}");
        }
    }

    async Task AnnounceAsync(int key)
    {
        var generation = membership.Generation;
        var offsetBytes = SpmLayout.RecordChangesOffsetBytes + (long)(membership.Identity.HostId - 1) * Area.SectorSize;
        var sector = new byte[Area.SectorSize];
        var last = own;
        if (last?.Epoch != generation)
        {
            // The count must not start again within a generation.
            await Area.Spm.ReadAsync(offsetBytes, sector);
            last = Parse(sector, generation);
            announcingIn = last?.Epoch ?? announcingIn;
            last ??= Continue(Parse(sector, generation - 1), generation);
        }
        if (!membership.IsValid)
        {
            throw Refusal.Unavailable("this node does not currently hold its host id, so it cannot save a guest. See 'spm status'.");
        }
        var next = last.With(key);
        next.Format(sector);
        // After a failed write, the next one starts from what is on the storage.
        own = null;
        await Area.Spm.WriteAsync(offsetBytes, sector);
        own = next;
        announcingIn = generation;
    }

    /// <param name="previous">The sector of the directly preceding generation. One in between could have written unannounced.</param>
    SlotChanges Continue(SlotChanges? previous, ulong generation) => previous is not null && SeriesOf(previous) > 0 && gapIn != generation
        ? previous with { Epoch = generation } : NewSeries(Area.Superblock.Pool, generation);

    SlotChanges? Parse(ReadOnlySpan<byte> sector, ulong generation)
    {
        SlotChanges.TryParse(sector, Area.Superblock.Pool, out var changes);
        return changes?.Epoch == generation ? changes : null;
    }
}
