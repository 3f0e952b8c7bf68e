using System.Diagnostics.Metrics;

namespace OvirtSpm.Node.Metrics;

/// <summary>The instruments of one node: names, units and what each of them counts.</summary>
/// <remarks>
/// Each node has its own instance and <see cref="MetricsPage"/>, so that several nodes in one process (tests, the demo) are counted
/// separately. The names are those used in Prometheus queries, and durations are in seconds. Recording is thread-safe and never throws.
/// </remarks>
public sealed class NodeMetrics : IDisposable
{
    public const string MeterName = "ovirt-spm";

    /// <summary>Each of these roles has a series even while it is 0, so that graphs have no gaps.</summary>
    public static readonly IReadOnlyList<string> Roles = ["joining", "following", "campaigning", "leading", "draining"];

    static readonly double[] IoSeconds =
        [0.0005, 0.001, 0.002, 0.003, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 20];

    static readonly double[] Requests = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000];

    /// <summary>The events that count as restarts.</summary>
    static readonly Dictionary<string, string> RestartOutcomes =
        new() { [EventKind.GuestRestarted] = "done", [EventKind.RestartFailed] = "failed" };

    readonly Counter<long> messages, refused, restarts;
    volatile Func<NodeReadings>? readings;

    public NodeMetrics() : this(new Meter(MeterName))
    {
    }

    /// <param name="meter">Disposed with this object. Listeners must already be attached, or they miss the initial zeros.</param>
    public NodeMetrics(Meter meter)
    {
        Meter = meter;
        LeaseRenewal = Histogram("spm_lease_renewal_seconds", "s", IoSeconds,
            "Duration of one host id renewal, measured from before its first I/O.");
        LeaseRenewalFailures = meter.CreateCounter<long>("spm_lease_renewal_failures_total", null, "Failed renewals.");
        Takeovers = meter.CreateCounter<long>("spm_takeovers_total", null, "Times this node became SPM.");
        Commits = meter.CreateCounter<long>("spm_commits_total", null, "Metadata commits acknowledged.");
        CommitsUnacknowledged = meter.CreateCounter<long>(
            "spm_commits_unacknowledged_total", null, "Metadata commits of unknown outcome: written, but not known to be durable before the deadline.");
        CommitDuration = Histogram("spm_commit_seconds", "s", IoSeconds,
            "Duration of one metadata commit, from its first write to its last flush.");
        CommitStorage = Histogram("spm_commit_storage_seconds", "s", IoSeconds, "Time the LUN took to write and flush metadata and journal, for each commit.");
        CommitRequests = Histogram("spm_commit_requests", null, Requests, "Requests per commit.");
        Extends = meter.CreateCounter<long>("spm_extends_total", null, "Extend requests answered, by outcome.");
        // Start at 0, because Prometheus sees no increase in a series that starts at its first event. Denied requests never get this far.
        foreach (var outcome in Enum.GetNames<RefusalCode>().Where(code => code is not (nameof(RefusalCode.Denied) or nameof(RefusalCode.Unsupported))).Select(code => code.ToLowerInvariant()).Prepend("done"))
        {
            Extends.Add(0, new KeyValuePair<string, object?>("outcome", outcome));
        }
        messages = meter.CreateCounter<long>("spm_messages_total", null, "Requests to other hosts, by transport.");
        foreach (var way in new[] { "akka", "http" })
        {
            CountRequest(way, 0);
        }
        refused = meter.CreateCounter<long>("spm_peer_refused_total", null,
            "Peers that failed verification as the expected host of this pool, by their key or by their response.");
        foreach (var why in new[] { "key", "answer" })
        {
            PeerRefused(why, 0);
        }
        ForeignWrites = meter.CreateCounter<long>("spm_foreign_writes_total", null, "Metadata texts found that were not written by an SPM.");

        StaleWrites = meter.CreateCounter<long>("spm_stale_writes_total", null, "Stale metadata writes of a former SPM that were found on disk and replaced from memory.");

        Events = meter.CreateCounter<long>("spm_events_total", null, "Events of this host submitted to the pool's event log, by kind.");
        foreach (var kind in EventKind.All)
        {
            Events.Add(0, new KeyValuePair<string, object?>("kind", kind));
        }
        restarts = meter.CreateCounter<long>("spm_guest_restarts_total", null, "Restarts of marked guests on this host, by outcome.");
        foreach (var outcome in RestartOutcomes.Values)
        {
            restarts.Add(0, new KeyValuePair<string, object?>("outcome", outcome));
        }
        EventsDropped = meter.CreateCounter<long>("spm_events_dropped_total", null,
            "Events that are missing from the pool's event log, or not confirmed to be in it.");

        Gauge("spm_lease_margin_seconds", "s", "Time until this node loses its host id unless it renews it; negative afterwards.", now => now.LeaseMarginSeconds);
        Gauge("spm_epoch", null, "Version of the SPM lease last seen.", now => now.Epoch);
        Gauge("spm_interim", null, "1 while this node is the interim SPM, which only extends thin volumes and fences hosts.",
            now => now.IsInterim ? 1 : 0);
        Gauge("spm_free_bytes", "By", "Unallocated bytes of the pool.", now => now.FreeBytes);
        Gauge("spm_size_bytes", "By", "Bytes of the pool usable for volumes.", now => now.SizeBytes);
        Gauge("spm_reserve_bytes", "By", "Bytes of the pool reserved for running guests.", now => now.ReserveBytes);
        Gauge("spm_space_full_in_seconds", "s", "Time until the pool is full at the allocation rate of the last minutes; "
            + "absent while nothing is being allocated, or the pool cannot fill.", now => now.SecondsToFull);
        Gauge("spm_provisioned_bytes", "By", "Total size of the volumes when fully grown.", now => now.ProvisionedBytes);
        Gauge("spm_space_can_fill", null, "0 while all volumes on a LUN fit at their maximum, otherwise 1.",
            now => now.CanFill is { } canFill ? Convert.ToInt32(canFill) : null);
        Gauge("spm_space_level", null, "0 ample, 1 low, 2 soon full, 3 only the reserve is left, 4 full.", now => now.SpaceLevel);
        Gauge("spm_metadata_bytes", "By", "Size of the LVM metadata text of a domain on LUNs.", now => now.MetadataBytes);
        Gauge("spm_metadata_limit_bytes", "By", "Largest size that the LVM metadata text may have.", now => now.MetadataLimitBytes);
        Gauge("spm_volumes", null, "Volumes in the pool.", now => now.Volumes);
        Gauge("spm_nbd_held_writes", null, "Guest writes waiting past the end of their volume.", now => now.HeldWrites);
        Gauge("spm_guests_on_storage_error", null,
            "Watched guests that QEMU has paused on a storage error.", now => now.GuestsOnStorageError);
        Gauge("spm_guests_paused", null, "Watched guests that are paused for lack of space or on an I/O error.", now => now.GuestsPaused);
        Gauge("spm_peers_reached", null,
            "Other live hosts that have not failed a probe of this host; absent without a host id.", now => now.PeersReached);
        Gauge("spm_peers_unreachable", null, "Hosts that are alive on the LUN but unreachable from this host over the network; "
            + "absent without a host id.", now => now.PeersUnreachable);
        Gauge("spm_watchdog_unsafe", null, "1 without a watchdog: a write already queued may land after the deadline.", now => now.WatchdogUnsafe ? 1 : 0);
        Gauge("spm_watchdog_timeout_seconds", "s", "The domain's watchdog timeout; 0 if it does without watchdogs.",
            now => now.WatchdogTimeoutSeconds);
        Gauge("spm_watchdog_armed", null, "1 while the watchdog is armed and resets this host unless fed: "
            + "the SPM lease or a write under it is outstanding.", now => now.WatchdogArmed ? 1 : 0);
        meter.CreateObservableGauge("spm_device_paths", ObservePaths, null,
            "Paths from this host to a multipath device of the domain, by state.");
        Guests = new GuestMetrics(meter);
        ProblemMetric.Add(meter, () => Health?.Invoke());
        meter.CreateObservableGauge("spm_role", ObserveRole, null, "1 for this node's current role, 0 for the others.");
    }

    public Meter Meter { get; }

    public GuestMetrics Guests { get; }

    public Histogram<double> LeaseRenewal { get; }

    public Counter<long> LeaseRenewalFailures { get; }

    public Counter<long> Takeovers { get; }

    public Counter<long> Commits { get; }

    public Counter<long> CommitsUnacknowledged { get; }

    public Histogram<double> CommitDuration { get; }

    public Histogram<double> CommitStorage { get; }

    public Histogram<double> CommitRequests { get; }

    /// <summary>Counts extend requests by <c>outcome</c>. Record them with <see cref="Extended"/>.</summary>
    public Counter<long> Extends { get; }

    public Counter<long> ForeignWrites { get; }

    /// <summary>R6: late writes of a former SPM, detected by the periodic header check or by a commit.</summary>
    public Counter<long> StaleWrites { get; }

    /// <summary>Counts events by <c>kind</c>. Record them with <see cref="CountEvent"/>.</summary>
    public Counter<long> Events { get; }

    public Counter<long> EventsDropped { get; }

    /// <summary>The source of the gauges. It is called several times per scrape, on the scraping thread; null omits the gauges.</summary>
    public Func<NodeReadings>? Readings
    {
        get => readings;
        set => readings = value;
    }

    /// <summary>The source of <c>spm_problems</c>.</summary>
    public Func<HealthReply?>? Health { get; set; }

    // R1: a commit is counted only if its last flush completed before the deadline.
    public void Committed(TimeSpan took, int requests)
    {
        Commits.Add(1);
        CommitDuration.Record(took.TotalSeconds);
        CommitRequests.Record(requests);
    }

    /// <param name="outcome"><c>done</c> or a refusal code in lower case. Keep the set small, because each value creates a series.</param>
    public void Extended(string outcome) => Extends.Add(1, new KeyValuePair<string, object?>("outcome", outcome));

    public void CountEvent(string kind)
    {
        Events.Add(1, new KeyValuePair<string, object?>("kind", kind));
        if (RestartOutcomes.TryGetValue(kind, out var outcome))
        {
            restarts.Add(1, new KeyValuePair<string, object?>("outcome", outcome));
        }
    }

    public void PeerRefused(string why, int count = 1) => refused.Add(count, new KeyValuePair<string, object?>("why", why));

    /// <param name="way"><c>akka</c> or <c>http</c>.</param>
    public void CountRequest(string way, int times = 1) => messages.Add(times, new KeyValuePair<string, object?>("way", way));

    public void Dispose() => Meter.Dispose();

    Histogram<double> Histogram(string name, string? unit, double[] bounds, string description) =>
        Meter.CreateHistogram(name, unit, description, tags: null, new InstrumentAdvice<double> { HistogramBucketBoundaries = bounds });

    void Gauge(string name, string? unit, string description, Func<NodeReadings, double?> read) =>
        Meter.CreateObservableGauge(name, () => Observe(read), unit, description);

    IEnumerable<Measurement<double>> Observe(Func<NodeReadings, double?> read) =>
        readings?.Invoke() is { } now && read(now) is { } value ? [new Measurement<double>(value)] : [];

    IEnumerable<Measurement<double>> ObservePaths() => (readings?.Invoke().Devices ?? []).SelectMany(device => new (string State, int Paths)[] { ("usable", device.Usable), ("failed", device.Failed) }.Select(some =>
        new Measurement<double>(some.Paths, new KeyValuePair<string, object?>("device", device.Device), new KeyValuePair<string, object?>("state", some.State))));

    IEnumerable<Measurement<double>> ObserveRole() =>
        readings?.Invoke() is not { Role: var role }
            ? []
            : Roles.Append(role).Distinct(StringComparer.Ordinal).Select(
                name => new Measurement<double>(name == role ? 1 : 0, new KeyValuePair<string, object?>("role", name)));
}
