using System.Diagnostics.Metrics;
using FsCheck;
using FsCheck.Fluent;
using OvirtSpm.Node.Metrics;

namespace OvirtSpm.SpmNode.Tests.Metrics;

public sealed class MetricsPageTests : IDisposable
{
    readonly Meter meter = new("test");
    readonly MetricsPage page;

    public MetricsPageTests() => page = new MetricsPage(meter);

    public void Dispose()
    {
        page.Dispose();
        meter.Dispose();
    }

    ExpositionReader.Page Read() => ExpositionReader.Read(page.Read());

    static List<ExpositionReader.Sample> Of(ExpositionReader.Page page, string name) => [.. page.Samples.Where(sample => sample.Name == name)];

    [Fact]
    public void An_observed_sum_is_a_counter_and_is_not_added_to_itself()
    {
        var sum = 5L;
        meter.CreateObservableCounter("spm_c_total", () => sum);
        Assert.Contains("# TYPE spm_c_total counter\nspm_c_total 5\n", page.Read());
        sum = 7;
        Assert.Equal(7, Assert.Single(Of(Read(), "spm_c_total")).Value);
    }

    /// Released: Prometheus has series of this very name and these labels.
    [Fact]
    public void A_counter_and_a_histogram_are_called_as_their_instruments()
    {
        meter.CreateCounter<long>("spm_b", null, "Counts others.").Add(3, new KeyValuePair<string, object?>("outcome", "a \"b\" \\ c\nd"));
        var histogram = meter.CreateHistogram("spm_a_seconds", "s", "", null, new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.5, 2] });
        histogram.Record(0.5);
        histogram.Record(0.75);
        histogram.Record(9);

        var text = page.Read();

        Assert.Contains("""
            # HELP spm_b_total Counts others.
            # TYPE spm_b_total counter
            spm_b_total{outcome="a \"b\" \\ c\nd"} 3

            """.ReplaceLineEndings("\n"), text);
        Assert.Contains("# TYPE spm_a_seconds histogram\n", text);
        foreach (var line in (string[])["bucket{le=\"0.5\"} 1", "bucket{le=\"2\"} 2", "bucket{le=\"+Inf\"} 3", "sum 10.25", "count 3"])
        {
            Assert.Contains($"\nspm_a_seconds_{line}\n", text);
        }
    }

    [Fact]
    public void Any_label_value_comes_back_unchanged() =>
        Prop.ForAll<NonNull<string>>(text =>
        {
            var value = text.Get.Replace('\r', ' ');
            using var other = new Meter("other");
            using var reader = new MetricsPage(other);
            other.CreateCounter<int>("x").Add(1, new KeyValuePair<string, object?>("tag", value));
            return ExpositionReader.Read(reader.Read()).Value("x_total", ("tag", value)) == 1;
        }).QuickCheckThrowOnFailure();

    [Fact]
    public void Buckets_are_cumulative_and_agree_with_a_plain_count() =>
        Prop.ForAll<NormalFloat[]>(floats =>
        {
            double[] bounds = [-1, 0, 0.5, 10];
            using var other = new Meter("other");
            using var reader = new MetricsPage(other);
            var histogram = other.CreateHistogram("h", null, null, null, new InstrumentAdvice<double> { HistogramBucketBoundaries = bounds });
            foreach (var value in floats)
            {
                histogram.Record(value.Get);
            }

            var read = ExpositionReader.Read(reader.Read());
            return bounds.All(bound => read.Value("h_bucket", ("le", FormattableString.Invariant($"{bound}"))) == floats.Count(value => value.Get <= bound))
                && read.Value("h_bucket", ("le", "+Inf")) == floats.Length && read.Value("h_count") == floats.Length;
        }).QuickCheckThrowOnFailure();

    [Fact]
    public void Tags_in_another_order_are_the_same_series()
    {
        var counter = meter.CreateCounter<long>("c");
        counter.Add(1, new("b", "2"), new("a", "1"));
        counter.Add(1, new("a", "1"), new("b", "2"));
        Assert.Equal(2, Read().Value("c_total", ("a", "1"), ("b", "2")));
    }

    [Fact]
    public void A_counter_that_has_not_counted_yet_is_zero()
    {
        var quiet = meter.CreateCounter<long>("spm_quiet_total");
        Assert.Equal(0, Read().Value("spm_quiet_total"));
        quiet.Add(2);
        Assert.Equal(2, Read().Value("spm_quiet_total"));
    }

    [Fact]
    public void An_observed_series_that_is_not_reported_any_more_disappears()
    {
        Measurement<long>[] disks = [new(1, new KeyValuePair<string, object?>("disk", "a")), new(2, new KeyValuePair<string, object?>("disk", "b"))];
        Measurement<double>[] margin = [new(7.5)];
        meter.CreateObservableGauge("g", () => disks);
        meter.CreateObservableGauge("m", () => margin);
        Assert.Equal((2, 7.5), (Read().Value("g", ("disk", "b")), Read().Value("m")));

        disks = [new(7, new KeyValuePair<string, object?>("disk", "a"))];
        margin = [];
        Assert.Equal(7, Assert.Single(Of(Read(), "g")).Value);
        Assert.Empty(Of(Read(), "m"));

        (disks, margin) = ([], [new(-1)]);
        Assert.Empty(Of(Read(), "g"));
        Assert.Equal(-1, Read().Value("m"));
    }

    [Fact]
    public void A_gauge_that_cannot_be_read_costs_only_itself_and_says_why()
    {
        meter.CreateObservableGauge("good", () => 1);
        meter.CreateObservableGauge("bad", int () => throw new IOException("the disk\nis gone"));
        meter.CreateObservableGauge("last", () => 2.5);

        var text = page.Read();

        Assert.StartsWith("# a reading failed and is not shown: the disk is gone\n", text);
        var read = ExpositionReader.Read(text);
        Assert.Equal((1, 0, 2.5), (read.Value("good"), Of(read, "bad").Count, read.Value("last")));
    }

    [Fact]
    public void A_value_that_is_not_a_number_does_not_spoil_a_sum()
    {
        var histogram = meter.CreateHistogram("h", null, null, null, new InstrumentAdvice<double> { HistogramBucketBoundaries = [1] });
        histogram.Record(double.NaN);
        histogram.Record(double.PositiveInfinity);
        histogram.Record(2);
        Assert.Equal((2, 1), (Read().Value("h_sum"), Read().Value("h_count")));
    }

    /// What the runtime knows of this process is on the page, too.
    [Fact]
    public void The_process_is_shown_beside_the_pool() => Assert.True(Read().Value("process_working_set_bytes") > 1 << 20);

    [Fact]
    public void Nothing_is_lost_when_many_threads_record_while_others_read()
    {
        var counter = meter.CreateCounter<long>("c");
        var histogram = meter.CreateHistogram("h", null, null, null, new InstrumentAdvice<double> { HistogramBucketBoundaries = [1] });
        meter.CreateObservableGauge("g", () => new[] { new Measurement<int>(1, new KeyValuePair<string, object?>("t", 0)), new Measurement<int>(2, new KeyValuePair<string, object?>("t", 1)) });
        Parallel.For(0, 8, thread =>
        {
            for (var i = 0; i < 2000; i++)
            {
                counter.Add(1, new KeyValuePair<string, object?>("thread", thread));
                histogram.Record(i);
                if (i % 200 == 0)
                {
                    Assert.Equal(2, Of(Read(), "g").Count);
                }
            }
        });

        var end = Read();
        Assert.Equal(16000, Of(end, "c_total").Sum(sample => sample.Value));
        Assert.Equal(16000, end.Value("h_count"));
    }
}
