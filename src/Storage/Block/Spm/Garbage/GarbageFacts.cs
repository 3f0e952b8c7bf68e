using System.Collections.Immutable;
using OvirtSpm.Coordination.UserLeases;
using OvirtSpm.Formats.Xleases;

namespace OvirtSpm.Storage.Block.Spm.Garbage;

/// <summary>The state of a slot that no LV uses.</summary>
readonly record struct SlotFact(int Slot, bool HasText, LeaseFact Lease);

/// <summary>One position in the <c>xleases</c> volume: its index record and the lease stored there.</summary>
/// <param name="LeaseName">The name in the stored lease, which may differ from that in the index.</param>
readonly record struct IndexFact(int Number, XleasesError Error, XleasesRecord? Record, LeaseFact Lease, string LeaseName);

/// <summary>The input of a garbage survey. Gathering it writes nothing.</summary>
/// <param name="Open">Volumes on which an operation is, or may be, under way.</param>
sealed record GarbageFacts(
    ImmutableArray<VolumeInfo> Volumes, IReadOnlySet<Guid> Open, ActivationTable Maps, ImmutableArray<SlotFact> FreeSlots,
    XleasesError IndexError, ImmutableArray<IndexFact> Index)
{
    const int ConcurrentReads = 8;

    /// <summary>Reads everything from the LUN, for callers other than the SPM.</summary>
    public static Task<GarbageFacts> ReadAsync(PoolDomain domain) => ReadAsync(
        domain, () => LunReader.ViewAsync(domain),
        async view => (await domain.Journal.ReadAsync(view.Group)).State().Open.Select(operation => operation.Volume));

    /// <param name="openNow">Returns the volumes that currently have an open operation.</param>
    public static async Task<GarbageFacts> ReadAsync(
        PoolDomain domain, Func<Task<DomainView>> readView, Func<DomainView, Task<IEnumerable<Guid>>> openNow)
    {
        // Read the metadata before and after the journal. A volume is abandoned only if it is unfinished in both reads and has no open
        // operation in between.
        var before = await readView();
        var open = (await openNow(before)).ToHashSet();
        var after = await readView();
        open.UnionWith(after.Volumes.Select(volume => volume.Uuid).Except(before.Volumes.Where(IsUnfinished).Select(volume => volume.Uuid)));
        return await ReadAsync(domain, after, open);
    }

    static bool IsUnfinished(VolumeInfo volume) => volume.Tags.Initializing || volume.Tags.Removal != RemovalMark.None;

    static async Task<GarbageFacts> ReadAsync(PoolDomain domain, DomainView view, IReadOnlySet<Guid> open)
    {
        var taken = VolumeCatalogue.TakenSlots(view.Group.LogicalVolumes.Select(DomainView.Facts)).ToHashSet();
        var free = Enumerable.Range(SlotGeometry.FirstSlot, SlotGeometry.LastSlot).Where(slot => !taken.Contains(slot)).ToList();
        var texts = await new SlotStore(domain.Slots, domain.Uuid).ReadAsync(free);
        var index = await LeaseIndexStore.ReadAsync(domain);
        var capacity = XleasesLayout.Capacity(domain.ExternalLeases.SizeBytes);
        return new GarbageFacts(
            view.Volumes, open, await ActivationMaps.ReadAllAsync(domain),
            await EachAsync(free, async slot => new SlotFact(
                slot, HasText(texts[slot]), (await LeaseProbe.AtAsync(domain, domain.Leases, SlotGeometry.LeaseOffsetBytes(slot))).Fact)),
            index.Error,
            await EachAsync([.. Enumerable.Range(0, capacity)], async number =>
            {
                var (error, record) = index[number];
                var (lease, name) = await LeaseProbe.AtAsync(domain, domain.ExternalLeases, XleasesLayout.LeaseOffsetBytes(number));
                return new IndexFact(number, error, record, lease, name);
            }));
    }

    /// <summary>Whether the slot contains a description. oVirt's marker for a cleared slot does not count.</summary>
    public static bool HasText(SlotReading slot) => slot.Error is not (SlotError.Empty or SlotError.Cleared) || slot.Agreement != SlotAgreement.NoRecord;

    static async Task<ImmutableArray<TOut>> EachAsync<TIn, TOut>(IReadOnlyList<TIn> all, Func<TIn, Task<TOut>> read)
    {
        var results = new TOut[all.Count];
        var next = -1;
        await Task.WhenAll(Enumerable.Range(0, ConcurrentReads).Select(async _ =>
        {
            while (Interlocked.Increment(ref next) is var at && at < all.Count)
            {
                results[at] = await read(all[at]);
            }
        }));
        return [.. results];
    }
}
