using System.Diagnostics.Metrics;
using System.Globalization;
using Prometheus;

namespace OvirtSpm.Node.Metrics;

/// <summary>Exposes a .NET instrument as a prometheus-net metric of the same name.</summary>
sealed class ExposedInstrument(Instrument instrument, IMetricFactory factory)
{
    readonly Lock making = new();
    volatile Metric? metric;

    /// <summary>Null unless the instrument is an observed gauge.</summary>
    Gauge? gauge;

    /// <summary>The label values reported in the last two scrapes; empty unless the instrument is an observed gauge.</summary>
    List<string[]> before = [], current = [];

    public void Take(double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        // A NaN or infinite value would corrupt the sum permanently.
        if (!instrument.IsObservable && !double.IsFinite(value))
        {
            return;
        }
        // The first measurement defines the metric's labels, so a tagged instrument must start by recording 0 for each known value.
        var into = metric ?? Create([.. tags.ToArray().Select(tag => tag.Key)]);
        var values = into.Labels.Length == 0 ? [] : new string[into.Labels.Length];
        for (var at = 0; at < values.Length; at++)
        {
            values[at] = ValueOf(into.Labels[at], tags);
        }
        into.Record(values, value);
    }

    /// <summary>
    /// Publishes unused instruments as 0, because Prometheus sees no increase in a series that starts at its first event.
    /// </summary>
    public void BeginReading()
    {
        if (!instrument.IsObservable)
        {
            _ = metric ?? Create([]);
        }
        (before, current) = (current, []);
    }

    /// <summary>Unpublishes the observed series that this scrape did not report, so that they do not keep their last value.</summary>
    public void EndReading()
    {
        foreach (var gone in before.ExceptBy(current.Select(KeyOf), KeyOf))
        {
            gauge!.WithLabels(gone).Unpublish();
        }
    }

    static string KeyOf(string[] values) => string.Join('\0', values);

    static string ValueOf(string label, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        foreach (var (name, value) in tags)
        {
            if (name == label)
            {
                return value as string ?? Convert.ToString(value, CultureInfo.InvariantCulture) ?? "";
            }
        }
        return "";
    }

    Metric Create(string[] labels)
    {
        lock (making)
        {
            return metric ??= instrument switch
            {
                Histogram<double> of => OfHistogram(of, labels),
                { IsObservable: true } and not ObservableCounter<long> => OfGauge(labels),
                _ => OfCounter(labels),
            };
        }
    }

    string Help => instrument.Description ?? "";

    Metric OfCounter(string[] labels)
    {
        var counter = factory.CreateCounter(instrument.Name.EndsWith("_total", StringComparison.Ordinal) ? instrument.Name : $"{instrument.Name}_total", Help, labels);
        return instrument.IsObservable
            ? new(labels, (values, sum) => counter.WithLabels(values).IncTo(sum))
            : new(labels, (values, value) => counter.WithLabels(values).Inc(value));
    }

    Metric OfHistogram(Histogram<double> histogram, string[] labels)
    {
        var buckets = histogram.Advice?.HistogramBucketBoundaries ?? throw new ArgumentException(
            $"{instrument.Name} does not specify its buckets.");
        var counts = factory.CreateHistogram(instrument.Name, Help, labels, new HistogramConfiguration { Buckets = [.. buckets] });
        return new(labels, (values, value) => counts.WithLabels(values).Observe(value));
    }

    Metric OfGauge(string[] labels)
    {
        gauge = factory.CreateGauge(instrument.Name, Help, labels, new GaugeConfiguration { SuppressInitialValue = true });
        return new(labels, (values, value) =>
        {
            current.Add(values);
            gauge.WithLabels(values).Set(value);
        });
    }

    sealed record Metric(string[] Labels, Action<string[], double> Record);
}
