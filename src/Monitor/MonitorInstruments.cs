using System.Diagnostics.Metrics;

namespace OvirtSpm.Monitor;

/// <summary>The guest monitor's metrics, on the program's single meter ("ovirt-spm").</summary>
public sealed class MonitorInstruments
{
    public const string MeterName = "ovirt-spm";

    public MonitorInstruments(Meter meter)
    {
        ExtendLatency = meter.CreateHistogram<double>("spm_extend_latency_seconds", "s",
            "Time from the threshold event until the guest can use the larger size",
            advice: new InstrumentAdvice<double>
            {
                HistogramBucketBoundaries = [0.001, 0.002, 0.003, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 30],
            });
        Extends = meter.CreateCounter<long>("spm_guest_extends", "{extend}", "Completed volume extension requests, by outcome");
        ThresholdEvents = meter.CreateCounter<long>("spm_guest_threshold_events", "{event}", "BLOCK_WRITE_THRESHOLD events of watched disks");
        Pauses = meter.CreateCounter<long>("spm_guest_pauses", "{pause}",
            "Guests paused by QEMU, by reason: a disk ran out of space, or its storage failed");
        Resumes = meter.CreateCounter<long>("spm_guest_resumes", "{resume}",
            "Guests resumed, by reason: space was allocated, or the storage recovered");
        Kills = meter.CreateCounter<long>("spm_guest_kills", "{kill}",
            "Guests killed because they were paused on a storage error for too long");
        Sessions = meter.CreateCounter<long>("spm_qmp_sessions", "{session}", "QMP sessions opened");
        // Start each series at zero: otherwise Prometheus sees no increase for the first event, and misses the first pause.
        foreach (var either in (bool[])[true, false])
        {
            Extends.Add(0, Outcome(either));
            Pauses.Add(0, Reason(either));
            Resumes.Add(0, Reason(either));
        }
    }

    public Histogram<double> ExtendLatency { get; }

    /// <summary>Tagged with <c>outcome</c>; increment it through <see cref="Extended"/>.</summary>
    public Counter<long> Extends { get; }

    public Counter<long> ThresholdEvents { get; }

    public Counter<long> Kills { get; }

    /// <summary>Tagged with <c>reason</c>; increment it through <see cref="Paused"/>.</summary>
    public Counter<long> Pauses { get; }

    /// <summary>Tagged with <c>reason</c>; increment it through <see cref="Resumed"/>.</summary>
    public Counter<long> Resumes { get; }

    public Counter<long> Sessions { get; }

    /// <param name="granted">False if the request was refused.</param>
    public void Extended(bool granted) => Extends.Add(1, Outcome(granted));

    public void Paused(bool byError) => Pauses.Add(1, Reason(byError));

    public void Resumed(bool byError) => Resumes.Add(1, Reason(byError));

    private static KeyValuePair<string, object?> Outcome(bool granted) => new("outcome", granted ? "extended" : "refused");

    private static KeyValuePair<string, object?> Reason(bool error) => new("reason", error ? "storage" : "space");
}
