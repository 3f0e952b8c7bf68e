using System.Diagnostics.Metrics;
using OvirtSpm.DataPath;
using OvirtSpm.Monitor;
using OvirtSpm.Node.Metrics;

namespace OvirtSpm.SpmNode.Tests.Metrics;

/// <summary>Prometheus sees an increase only in a series that was there before: the first pause of a guest is the one an alert is for.</summary>
public sealed class FirstScrapeTests : IDisposable
{
    readonly MetricsPage reader;
    readonly NodeMetrics metrics;
    readonly ExportMetrics exports;
    readonly MonitorInstruments guests;

    public FirstScrapeTests()
    {
        var meter = new Meter(NodeMetrics.MeterName);
        reader = new(meter);
        (metrics, exports, guests) = (new(meter), new(meter), new(meter));
    }

    public void Dispose()
    {
        metrics.Dispose();
        reader.Dispose();
    }

    [Theory]
    [InlineData("spm_guest_pauses_total", "reason", "space", "storage")]
    [InlineData("spm_guest_resumes_total", "reason", "space", "storage")]
    [InlineData("spm_guest_restarts_total", "outcome", "done", "failed")]
    [InlineData("spm_guest_extends_total", "outcome", "extended", "refused")]
    [InlineData("spm_extends_total", "outcome", "conflict", "damaged", "done", "invalid", "nospace", "notfound", "notleader", "outcomeunknown", "outofrange", "unavailable")]
    [InlineData("spm_nbd_errors_total", "error", "Invalid", "Io", "NoMemory", "NoSpace", "NotPermitted", "NotSupported", "Overflow", "ShuttingDown")]
    [InlineData("spm_nbd_held_writes_total", "outcome", "deactivated", "full", "gone", "grown", "limit")]
    [InlineData("spm_nbd_requests_total", "kind", "flush", "read", "status", "trim", "write", "zero")]
    [InlineData("spm_nbd_bytes_total", "kind", "read", "trim", "write", "zero")]
    public void A_counter_begins_at_0_for_each_value_of_its_label(string name, string label, params string[] values)
    {
        var series = ExpositionReader.Read(reader.Read()).Samples.Where(sample => sample.Name == name).ToList();
        Assert.Equal(values, series.Select(sample => sample.Labels.GetValueOrDefault(label)).Order(StringComparer.Ordinal));
        Assert.All(series, sample => Assert.Equal(0, sample.Value));
    }

    [Fact]
    public void No_series_goes_and_no_series_comes_when_something_happens()
    {
        var first = Series();
        metrics.Committed(TimeSpan.FromMilliseconds(4), requests: 2);
        metrics.Extended("done");
        metrics.LeaseRenewal.Record(0.001);
        exports.Requested(RequestKind.Write, 4096);
        exports.Failed("NoSpace");
        exports.Held(TimeSpan.FromMilliseconds(4), "grown");
        guests.ExtendLatency.Record(0.004);
        guests.Extended(granted: true);
        guests.Paused(byError: true);
        guests.Resumed(byError: false);
        Assert.Equal(first, Series());
        Assert.Contains("spm_commit_seconds_count ", first);
    }

    List<string> Series() =>
        [.. ExpositionReader.Read(reader.Read()).Samples.Select(sample => $"{sample.Name} {string.Join(',', sample.Labels.Select(label => $"{label.Key}={label.Value}"))}")];
}
