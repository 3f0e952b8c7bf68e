using OvirtSpm.Api.Http;
using OvirtSpm.Api.Web;
using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Health;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Web;

public sealed class LiveReadingsTests
{
    readonly ManualClock clock = new();
    readonly PagePool pool = new();
    readonly LiveReadings readings;

    public LiveReadingsTests() => readings = new LiveReadings(new NodePoolSource(pool.Node, pool), clock);

    int VolumesRead
    {
        get
        {
            lock (pool.Node.Asked)
            {
                return pool.Node.Asked.OfType<ListVolumesRequest>().Count();
            }
        }
    }

    [Fact]
    public async Task A_follower_keeps_a_day_of_free_space_without_reading_the_volumes()
    {
        pool.Leader = 2;
        pool.Refresh();
        using var stop = new CancellationTokenSource();
        var recording = readings.Space.RecordAsync(new BackgroundLoops(clock, new ListLogger()), stop.Token);
        for (var free = 1; free <= 290; free++)
        {
            pool.Space = pool.Space with { FreeBytes = free };
            await AsyncWait.UntilAsync(() => clock.Timers == 1);
            clock.Pass(TimeSpan.FromMinutes(5));
            await AsyncWait.UntilAsync(() => readings.Space.Samples is [.., var last] && last.Free == free);
        }
        await stop.CancelAsync();
        await recording;
        Assert.Equal((288, 3, 0), (readings.Space.Samples.Count, readings.Space.Samples[0].Free, VolumesRead));
    }

    [Fact]
    public async Task One_reading_serves_all_who_look_and_nobody_costs_nothing()
    {
        Assert.Equal(0, VolumesRead);
        var lookers = Enumerable.Range(0, 20).Select(_ => readings.Subscribe()).ToList();
        await AllWaitAsync();
        Assert.Equal(1, VolumesRead);
        Assert.Equal(2, pool.OthersAsked);

        foreach (var looker in lookers)
        {
            looker.Dispose();
            looker.Dispose();
        }
        // What is left waits to forget the rows.
        await AsyncWait.UntilAsync(() => clock.Timers == 1);
        clock.Pass(TimeSpan.FromHours(1));
        await AsyncWait.UntilAsync(() => clock.Timers == 0 && readings.Rows.Since(0).Text is null);
        Assert.Equal(1, VolumesRead);
    }

    [Fact]
    public async Task The_volumes_are_read_every_few_seconds_however_often_somebody_comes()
    {
        for (var before = 0; before < 5; before++)
        {
            using var _ = readings.Subscribe();
            await AllWaitAsync(before);
        }
        using var last = readings.Subscribe();
        await AllWaitAsync(5);
        Assert.Equal(1, VolumesRead);
        clock.Pass(TimeSpan.FromSeconds(5));
        await AsyncWait.UntilAsync(() => VolumesRead == 2);
    }

    [Fact]
    public async Task A_host_that_does_not_answer_says_so_and_the_others_are_shown()
    {
        pool.Hosts[1].Reached = false;
        pool.Hosts[2].Warnings.Add(new("care", "2 of 4 paths failed"));
        using var looking = readings.Subscribe();
        await AllWaitAsync();
        clock.Pass(TimeSpan.FromSeconds(1));
        await AsyncWait.UntilAsync(() => readings.Rows.Since(0).Text is { } text
            && text.Contains("""2 of 4 paths failed","command""", StringComparison.Ordinal)
            && text.Contains("Connection refused", StringComparison.Ordinal) && text.Contains("3/web-1", StringComparison.Ordinal) && !text.Contains("2/mail", StringComparison.Ordinal));
    }

    [Fact]
    public async Task What_cannot_be_read_is_a_warning_and_the_rest_goes_on()
    {
        pool.Node.Volumes = () => throw new IOException("the LUN does not answer");
        using var looking = readings.Subscribe();
        await AllWaitAsync();
        clock.Pass(TimeSpan.FromSeconds(1));
        await AsyncWait.UntilAsync(() => readings.Rows.Since(0).Text is { } text && text.Contains(
            "the volumes could not be checked", StringComparison.Ordinal));
    }

    [Fact]
    public async Task While_the_LUN_does_not_answer_this_host_is_shown_and_the_page_says_why()
    {
        var silent = new LiveReadings(new SilentLun(new NodePoolSource(pool.Node, pool)), clock);
        using var looking = silent.Subscribe();
        await AsyncWait.UntilAsync(() => clock.Timers == 3);
        Assert.Null(silent.Rows.Since(0).Text);
        clock.Pass(TimeSpan.FromSeconds(3));
        // This node, the SPM and the others wait for the next time.
        await AsyncWait.UntilAsync(() => clock.Timers == 3);
        clock.Pass(TimeSpan.FromSeconds(1));
        await AsyncWait.UntilAsync(() => silent.Rows.Since(0).Text is { } text && text.Contains(
            "the LUN has not responded for 3 s", StringComparison.Ordinal)
            && text.Contains("1/db", StringComparison.Ordinal));
    }

    /// <summary>Each of its readings is done and waits for the next time.</summary>
    /// <param name="left">How often everybody has left: each time something waits to forget the rows.</param>
    Task AllWaitAsync(int left = 0) => AsyncWait.UntilAsync(() => clock.Timers == 6 + left);

    sealed class SilentLun(IPoolSource node) : IPoolSource
    {
        public Task<IReadOnlyList<HostReply>> HostsAsync() => Never<IReadOnlyList<HostReply>>();

        public Task<IReadOnlyList<VolumeReply>> VolumesAsync(ListVolumesRequest request) => Never<IReadOnlyList<VolumeReply>>();

        public Task<IReadOnlyList<PoolEvent>> EventsAsync(EventsRequest request) => Never<IReadOnlyList<PoolEvent>>();

        public IReadOnlyList<HostReply> KnownHosts() => [];

        public Task<IReadOnlySet<int>?> HeldHostIdsAsync() => Never<IReadOnlySet<int>?>();

        public HostReport Own() => node.Own();

        public Task<HostReport?> AskAsync(HostReply host) => node.AskAsync(host);

        public Task<StatusReply?> StatusAsync(HostReply host) => node.StatusAsync(host);

        static Task<T> Never<T>() => new TaskCompletionSource<T>().Task;
    }
}
