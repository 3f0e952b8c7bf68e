using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.HostId;

/// <summary>This host's view of all host ids in a lockspace. Joins and renewals update it; any thread may read it.</summary>
/// <remarks>
/// The clocks of two hosts are never compared: a host is alive while its sector keeps changing, timed by <em>our</em> clock.
/// </remarks>
public sealed class HostTable
{
    private readonly HostObservation?[] observations;

    /// <summary>Each host id's record as last read, so that unchanged records are not parsed again.</summary>
    /// <remarks>
    /// The records survive a rejoin. Otherwise every record would count as changed, and a dead host would keep its leases for another 8 T +
    /// W.
    /// </remarks>
    private readonly byte[] seenBytes;

    /// <summary>The host ids that were ever held or are unreadable, sorted. Copy-on-write, because any thread may read it.</summary>
    private volatile int[] used = [];

    /// <summary>The last read, shared by all unused host ids.</summary>
    private volatile LastRead? last;

    /// <summary>The most recent full-length read, which covers the unused host ids that a later, shorter read did not reach.</summary>
    private volatile LastRead? whole;
    private readonly LeaseGeometry geometry;
    private readonly LeaseName lockspace;
    private readonly int self;
    private readonly LeaseTiming timing;
    private readonly Func<int, ulong, TimeSpan?> watchdogTimeoutOf;

    internal HostTable(LeaseGeometry geometry, LeaseName lockspace, int self, LeaseTiming timing, Func<int, ulong, TimeSpan?> watchdogTimeoutOf)
    {
        (this.geometry, this.lockspace, this.self, this.timing, this.watchdogTimeoutOf) = (geometry, lockspace, self, timing, watchdogTimeoutOf);
        observations = new HostObservation?[geometry.MaxHosts + 1];
        seenBytes = new byte[(geometry.MaxHosts + 1) * LeaderRecord.SizeBytes];
    }

    /// <summary>The host ids that were ever held or are unreadable, in order. Empty before the first join.</summary>
    public IReadOnlyList<HostView> Snapshot()
    {
        var ids = used;
        List<HostView> views = new(ids.Length);
        foreach (var id in ids)
        {
            views.Add(Find(id)!.Value);
        }

        return views;
    }

    /// <summary>The highest host id known to have been held or to be unreadable; 0 before the first read.</summary>
    public int HighestUsed => used is [.., var highest] ? highest : 0;

    /// <returns>Null if the host id's sector has not been read yet.</returns>
    public HostView? Find(int hostId)
    {
        if (Observation(hostId) is not { } seen)
        {
            return null;
        }

        if (!IsUsed(seen) && (hostId <= last?.UpTo ? last : whole) is { } read && hostId <= read.UpTo)
        {
            seen = seen with { LastRead = read.AskedAt };
        }

        var record = seen.Record;
        var ioTimeout = TimeSpan.FromSeconds(record?.IoTimeoutSeconds ?? 0);
        return new HostView(hostId, record?.OwnerGeneration ?? 0, record?.Resource ?? default, StateOf(hostId, seen),
            seen.LastChange, seen.ProvenUnchanged, ioTimeout, record?.Timestamp ?? 0) { IsMarked = record?.IsMarked == true };
    }

    /// <summary>Whether a host id's sector has changed since this process first read it.</summary>
    public bool HasChanged(int hostId) => Observation(hostId) is { NeverSeenToChange: false };

    internal HostObservation? Observation(int hostId) =>
        hostId >= 1 && hostId < observations.Length ? Volatile.Read(ref observations[hostId]) : null;

    /// <summary>Updates the table from one read of the lockspace.</summary>
    /// <param name="area">The lockspace from its first sector; may be only a prefix.</param>
    internal void Update(ReadOnlySpan<byte> area, TimeSpan askedAt, TimeSpan answeredAt)
    {
        for (var id = 1; id <= geometry.MaxHosts && geometry.HostIdOffset(id) < area.Length; id++)
        {
            var bytes = area.Slice((int)geometry.HostIdOffset(id), LeaderRecord.SizeBytes);
            var known = Observation(id);
            if (known is null || !bytes.SequenceEqual(SeenBytes(id)))
            {
                bytes.CopyTo(SeenBytes(id));
                var now = known is null && IsLike(id - 1, bytes, answeredAt)
                    ? Observation(id - 1)! : Changed(id, bytes, known, askedAt, answeredAt);
                Volatile.Write(ref observations[id], now);
                SetUsed(id, IsUsed(now));
            }
            else if (IsUsed(known))
            {
                // Unused host ids, of which there are up to 2000, share the read time that is set below.
                Volatile.Write(ref observations[id], known with { LastRead = askedAt });
            }
        }

        last = new LastRead(askedAt, Math.Min(geometry.MaxHosts, area.Length / (int)geometry.HostIdOffset(2)));
        whole = last.UpTo >= (whole?.UpTo ?? 0) ? last : whole;
    }

    private sealed record LastRead(TimeSpan AskedAt, int UpTo);

    private Span<byte> SeenBytes(int id) => seenBytes.AsSpan(id * LeaderRecord.SizeBytes, LeaderRecord.SizeBytes);

    /// <summary>
    /// Whether host id <paramref name="id"/> is unused, was first seen in this read, and has these bytes. Sharing its observation saves
    /// parsing up to 2000 identical records.
    /// </summary>
    private bool IsLike(int id, ReadOnlySpan<byte> bytes, TimeSpan answeredAt) =>
        Observation(id) is { } seen && !IsUsed(seen) && seen.FirstRead == answeredAt && bytes.SequenceEqual(SeenBytes(id));

    private static bool IsUsed(HostObservation seen) => seen is not { Error: RecordError.None, Record: { OwnerGeneration: 0, OwnerId: 0 } };

    private void SetUsed(int id, bool isUsed)
    {
        if (isUsed != Array.BinarySearch(used, id) >= 0)
        {
            used = isUsed ? [.. used.Append(id).Order()] : [.. used.Where(other => other != id)];
        }
    }

    private HostObservation Changed(int id, ReadOnlySpan<byte> bytes, HostObservation? known, TimeSpan askedAt, TimeSpan answeredAt)
    {
        var error = HostIdSector.Check(bytes, geometry, lockspace, id, out var record);
        var sameGeneration = known is { Error: RecordError.None, Record: { } before } && error == RecordError.None
            && before.OwnerId == record!.OwnerId && before.OwnerGeneration == record.OwnerGeneration;
        return new HostObservation(
            record ?? known?.Record, error, known?.FirstRead ?? answeredAt, askedAt, answeredAt,
            sameGeneration ? known!.GenerationSince : answeredAt);
    }

    private HostState StateOf(int id, HostObservation seen)
    {
        if (seen.Error != RecordError.None || seen.Record is not { } record)
        {
            return HostState.Unreadable;
        }

        if (record.Timestamp == 0)
        {
            return HostState.Free;
        }

        if (id == self)
        {
            return HostState.Live;
        }

        var ioTimeout = record.IoTimeoutSeconds == 0 ? timing.IoTimeout : TimeSpan.FromSeconds(record.IoTimeoutSeconds);
        var unchanged = seen.ProvenUnchanged;
        return unchanged > timing.DeadAfter(ioTimeout, watchdogTimeoutOf(id, record.OwnerGeneration)) ? HostState.Dead
            : unchanged > LeaseTiming.ExpiryOf(ioTimeout) ? HostState.Fail
            : seen.NeverSeenToChange ? HostState.Unknown
            : HostState.Live;
    }
}
