using System.Diagnostics.Metrics;

namespace OvirtSpm.Node.Metrics;

/// <summary>The gauges of the pool's guests, and of this host's room for them. A gauge is absent while its source returns null.</summary>
public sealed class GuestMetrics
{
    /// <summary>These series exist while they are 0, so that a pool without such guests can be told from one that is not checked.</summary>
    static readonly (string State, string Host, string Wanted)[] always =
        [(GuestStates.Running, "", DefinitionReply.Running), (GuestStates.Interrupted, "", DefinitionReply.Running)];

    public GuestMetrics(Meter meter)
    {
        meter.CreateObservableGauge("spm_guests", ObserveGuests, null,
            "Guests, by their state, their host and what they should be doing. One host reports them for the pool.");
        meter.CreateObservableGauge("spm_guests_unrestartable", () => Observe(Unrestartable()), null,
            "Marked guests that would not be restarted if their host failed now. Only the SPM reports it.");
        meter.CreateObservableGauge("spm_host_free_memory_bytes",
            () => Observe(Load() is { HasLibvirt: true } load ? load.FreeBytes : null), "By",
            "Memory that further guests may have on this host; absent without libvirt.");
    }

    /// <summary>The guests with their verdicts.</summary>
    public Func<IReadOnlyList<DefinitionReply>?> Verdicts { get; set; } = () => null;

    public Func<int?> Unrestartable { get; set; } = () => null;

    public Func<HostLoadReply?> Load { get; set; } = () => null;

    static IEnumerable<Measurement<double>> Observe(double? value) => value is null ? [] : [new(value.Value)];

    /// <summary>A pause that is no problem is a user's. A guest that is not registered has been started, and so should run.</summary>
    static string WishOf(DefinitionReply guest) => guest.Verdict is { State: GuestStates.Paused, Severity: Severity.Note }
        ? GuestStates.Paused : guest.Wanted ?? DefinitionReply.Running;

    IEnumerable<Measurement<double>> ObserveGuests()
    {
        if (Verdicts() is not { } guests)
        {
            return [];
        }
        var counts = guests.CountBy(one => (one.Verdict!.State, Host: one.Host ?? "", Wanted: WishOf(one))).ToDictionary();
        return counts.Keys.Union(always).Select(kind => new Measurement<double>(
            counts.GetValueOrDefault(kind), new("state", kind.State), new("guest_host", kind.Host), new("wanted", kind.Wanted)));
    }
}
