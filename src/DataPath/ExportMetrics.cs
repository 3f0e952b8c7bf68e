using System.Diagnostics.Metrics;

namespace OvirtSpm.DataPath;

/// <summary>The metrics of a node's exports. Tag values come from small fixed sets, and never name a volume.</summary>
public sealed class ExportMetrics
{
    static readonly double[] HoldSeconds = [0.001, 0.002, 0.003, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 20];

    static readonly RequestKind[] Kinds = Enum.GetValues<RequestKind>();

    // Plain sums behind observable counters: an ordinary counter would look up its series for every guest request.
    readonly long[] requests = new long[Kinds.Length], bytes = new long[Kinds.Length];
    readonly Counter<long> failures;
    readonly Counter<long> heldWrites;
    readonly Histogram<double> holds;
    double longestHoldSeconds;

    /// <param name="meter">The node's meter, <c>ovirt-spm</c>.</param>
    public ExportMetrics(Meter meter)
    {
        meter.CreateObservableCounter("spm_nbd_requests_total", () => Sums(requests, Kinds), null, "Guest requests, by kind.");
        meter.CreateObservableCounter("spm_nbd_bytes_total", () => Sums(bytes, Kinds.Except([RequestKind.Flush, RequestKind.Status])), "By",
            "Bytes read, written and zeroed by guests, by kind.");
        failures = meter.CreateCounter<long>("spm_nbd_errors_total", null, "Requests that failed, by error.");
        heldWrites = meter.CreateCounter<long>("spm_nbd_held_writes_total", null, "Writes held past the end of their volume, by outcome.");
        holds = meter.CreateHistogram(
            "spm_nbd_hold_seconds", "s", "Time a write was held past the end of its volume.", tags: null,
            new InstrumentAdvice<double> { HistogramBucketBoundaries = HoldSeconds });
        meter.CreateObservableGauge("spm_nbd_longest_hold_seconds", () => LongestHold.TotalSeconds, "s",
            "The longest time a write was held since the node started.");

        // Start each series at zero: otherwise Prometheus sees no increase for the first event.
        Begin(failures, "error", [.. Enum.GetValues<NbdError>().Where(error => error != NbdError.None).Select(error => error.ToString())]);
        Begin(heldWrites, "outcome", "grown", "limit", "full", "deactivated", "gone");
    }

    public TimeSpan LongestHold => TimeSpan.FromSeconds(Volatile.Read(ref longestHoldSeconds));

    static void Begin(Counter<long> counter, string tag, params ReadOnlySpan<string> values)
    {
        foreach (var value in values)
        {
            counter.Add(0, new KeyValuePair<string, object?>(tag, value));
        }
    }

    static IEnumerable<Measurement<long>> Sums(long[] sums, IEnumerable<RequestKind> kinds) =>
        kinds.Select(kind => new Measurement<long>(Volatile.Read(ref sums[(int)kind]), new KeyValuePair<string, object?>("kind", kind.ToString().ToLowerInvariant())));

    internal void Requested(RequestKind kind, long lengthBytes)
    {
        Interlocked.Increment(ref requests[(int)kind]);
        Interlocked.Add(ref bytes[(int)kind], Math.Max(0, lengthBytes));
    }

    internal void Failed(string error) => failures.Add(1, new KeyValuePair<string, object?>("error", error));

    internal void Held(TimeSpan took, string outcome)
    {
        heldWrites.Add(1, new KeyValuePair<string, object?>("outcome", outcome));
        holds.Record(took.TotalSeconds);
        double seen;
        while ((seen = Volatile.Read(ref longestHoldSeconds)) < took.TotalSeconds
               && Interlocked.CompareExchange(ref longestHoldSeconds, took.TotalSeconds, seen) != seen)
        {
        }
    }
}
