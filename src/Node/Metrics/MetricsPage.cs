using System.Diagnostics.Metrics;
using System.Text;
using OvirtSpm.Formats.Volume;
using Prometheus;

namespace OvirtSpm.Node.Metrics;

/// <summary>Renders the instruments of one meter in the Prometheus text format.</summary>
/// <remarks>
/// Create it before the node records anything, because earlier measurements are lost. The libraries use .NET's <see cref="Meter"/>, which
/// needs no package. prometheus-net's <c>MeterAdapter</c> would rename every metric and turn counters into gauges.
/// </remarks>
public sealed class MetricsPage : IDisposable
{
    readonly CollectorRegistry registry = Prometheus.Metrics.NewCustomRegistry();
    readonly MeterListener listener = new();
    readonly Lock guard = new();
    readonly List<ExposedInstrument> instruments = [];
    long scrapes;

    /// <param name="meter">Matched by instance, because another node in the process may have a meter with the same name.</param>
    public MetricsPage(Meter meter)
    {
        var factory = Prometheus.Metrics.WithCustomRegistry(registry);
        DotNetStats.Register(registry);
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (ReferenceEquals(instrument.Meter, meter))
            {
                var exposed = new ExposedInstrument(instrument, factory);
                lock (guard)
                {
                    instruments.Add(exposed);
                }
                self.EnableMeasurementEvents(instrument, exposed);
            }
        };
        listener.SetMeasurementEventCallback<int>((_, value, tags, state) => ((ExposedInstrument)state!).Take(value, tags));
        listener.SetMeasurementEventCallback<long>((_, value, tags, state) => ((ExposedInstrument)state!).Take(value, tags));
        listener.SetMeasurementEventCallback<double>((_, value, tags, state) => ((ExposedInstrument)state!).Take(value, tags));
        listener.Start();
    }

    /// <summary>The volumes for <see cref="DiskMetrics"/>. Only the node that owns the domain has any.</summary>
    public Func<IReadOnlyList<VolumeInfo>> Volumes { get; set; } = () => [];

    /// <summary>Shares one reading, which may scan all volumes, among the gauges of a scrape.</summary>
    public Func<NodeReadings> OncePerScrape(Func<NodeReadings> read)
    {
        (long Scrape, NodeReadings? Readings) last = (-1, null);
        return () => (last.Scrape == scrapes ? last : last = (scrapes, read())).Readings!;
    }

    /// <summary>A gauge that fails is omitted, with a comment line. The other metrics are needed most when something is wrong.</summary>
    public string Read()
    {
        // Serialize scrapes: each one rebuilds the observed gauges, and must not see another's partial state.
        lock (guard)
        {
            scrapes++;
            instruments.ForEach(instrument => instrument.BeginReading());
            var remarks = "";
            try
            {
                listener.RecordObservableInstruments();
            }
            catch (AggregateException failure)
            {
                remarks = string.Concat(failure.InnerExceptions.Select(inner => $"# a reading failed and is not shown: {inner.Message.ReplaceLineEndings(" ")}\n").Distinct());
            }
            instruments.ForEach(instrument => instrument.EndReading());

            using var page = new MemoryStream();
            // This writes to memory, so it does not block.
            registry.CollectAndExportAsTextAsync(page).GetAwaiter().GetResult();
            return remarks + Encoding.UTF8.GetString(page.GetBuffer(), 0, (int)page.Length)
                + DiskMetrics.Render(Volumes(), DateTimeOffset.UtcNow);
        }
    }

    public void Dispose() => listener.Dispose();
}
