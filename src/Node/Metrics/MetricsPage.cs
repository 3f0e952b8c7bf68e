using System.Diagnostics.Metrics;
using System.Text;
using Prometheus;

namespace OvirtSpm.Node.Metrics;

/// <summary>What the instruments of one meter have measured, as a page for Prometheus.</summary>
/// <remarks>
/// It starts counting when it is made: make it before the node records anything.
/// The libraries measure with .NET's <see cref="Meter"/>, which needs no package. <c>MeterAdapter</c> of prometheus-net would give every metric another name, and
/// make gauges of counters.
/// </remarks>
public sealed class MetricsPage : IDisposable
{
    readonly CollectorRegistry registry = Prometheus.Metrics.NewCustomRegistry();
    readonly MeterListener listener = new();
    readonly Lock guard = new();
    readonly List<ExposedInstrument> instruments = [];

    /// <param name="meter">This very instance: another meter of the same name is another node's.</param>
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

    /// <summary>A gauge that cannot be read is left out, and a comment line says why: the rest of the page is worth most exactly when something is wrong.</summary>
    public string Read()
    {
        // One at a time: an observed gauge is emptied and read again, and half a reading must not be shown.
        lock (guard)
        {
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
            // Written into memory, so nothing is waited for.
            registry.CollectAndExportAsTextAsync(page).GetAwaiter().GetResult();
            return remarks + Encoding.UTF8.GetString(page.GetBuffer(), 0, (int)page.Length);
        }
    }

    public void Dispose() => listener.Dispose();
}
