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
    readonly LiveViewers viewers;

    public LiveReadingsTests() => viewers = new LiveViewers(new NodePoolSource(pool.Node, pool), clock);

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
        var recording = viewers.Space.RecordAsync(new BackgroundLoops(clock, new ListLogger()), stop.Token);
        for (var free = 1; free <= 290; free++)
        {
            pool.Space = pool.Space with { FreeBytes = free };
            await AsyncWait.UntilAsync(() => clock.Timers == 1);
            clock.Pass(TimeSpan.FromMinutes(5));
            await AsyncWait.UntilAsync(() => viewers.Space.Samples is [.., var last] && last.Free == free);
        }
        await stop.CancelAsync();
        await recording;
        Assert.Equal((288, 3, 0), (viewers.Space.Samples.Count, viewers.Space.Samples[0].Free, VolumesRead));
    }

    [Fact]
    public async Task One_reading_serves_all_who_look_and_nobody_costs_nothing()
    {
        Assert.Equal(0, VolumesRead);
        var readings = Enumerable.Range(0, 20).Select(_ => viewers.Enter()).ToList();
        await AllWaitAsync();
        Assert.Equal((1, 2), (VolumesRead, pool.OthersAsked));

        var leaving = Task.WhenAll(readings.Select(_ => viewers.LeaveAsync()));
        clock.Pass(TimeSpan.FromSeconds(10));
        await leaving;
        await AsyncWait.UntilAsync(() => clock.Timers == 0);
        Assert.Null(viewers.Readings);
    }

    [Fact]
    public async Task A_reload_of_the_page_causes_no_listing_of_the_volumes()
    {
        viewers.Enter();
        await AllWaitAsync();
        _ = viewers.LeaveAsync();
        using var readings = viewers.Enter();
        Assert.Contains("scratch", readings.Rows.Since(0).Text);
        Assert.Equal(1, VolumesRead);
        clock.Pass(TimeSpan.FromSeconds(5));
        await AsyncWait.UntilAsync(() => VolumesRead == 2);
    }

    [Fact]
    public async Task A_later_viewer_gets_no_row_of_an_earlier_one_and_its_first_picture_has_every_host()
    {
        viewers.Enter();
        await AllWaitAsync();
        var leaving = viewers.LeaveAsync();
        clock.Pass(TimeSpan.FromSeconds(10));
        await leaving;
        pool.Hosts[1].Guests.Clear();
        pool.Hosts[2].Warnings.Add(new("care", "2 of 4 paths failed"));

        using var readings = viewers.Enter();

        string? first = null;
        await AsyncWait.UntilAsync(() => (first = readings.Rows.Since(0).Text)?.Contains("[\"node\"", StringComparison.Ordinal) == true);
        Assert.Contains("2 of 4 paths failed", first);
        Assert.DoesNotContain("hostb/mail", first);
    }

    [Fact]
    public async Task A_lost_host_is_not_said_to_have_a_disk_that_another_host_has_taken_since_the_listing()
    {
        pool.Hosts[1].State = "dead";
        pool.Hosts[2].Active.Add(new(pool.Volumes[1].Volume, ReadOnly: false, "socket", 1, 1, 0, 0));
        pool.Refresh();
        using var readings = viewers.Enter();
        await AllWaitAsync();
        Assert.Contains("and has disk 'build' in use", readings.Rows.Since(0).Text);
    }

    [Fact]
    public async Task The_space_is_not_shown_once_no_SPM_reports_it()
    {
        using var readings = viewers.Enter();
        await AllWaitAsync();
        Assert.Contains("[\"space\"", readings.Rows.Since(0).Text);
        pool.Leader = null;
        clock.Pass(TimeSpan.FromSeconds(1));
        await AsyncWait.UntilAsync(() => !readings.Rows.Since(0).Text!.Contains("[\"space\"", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_host_that_does_not_answer_says_so_and_the_others_are_shown()
    {
        pool.Hosts[1].Reached = false;
        pool.Hosts[2].Warnings.Add(new("care", "2 of 4 paths failed"));
        using var readings = viewers.Enter();
        await AllWaitAsync();
        clock.Pass(TimeSpan.FromSeconds(1));
        await AsyncWait.UntilAsync(() => readings.Rows.Since(0).Text is { } text
            && text.Contains("""2 of 4 paths failed","command""", StringComparison.Ordinal)
            && text.Contains("Connection refused", StringComparison.Ordinal)
            && text.Contains("hostc/web-1", StringComparison.Ordinal) && !text.Contains("hostb/mail", StringComparison.Ordinal));
    }

    [Fact]
    public async Task What_cannot_be_read_is_a_warning_and_the_rest_goes_on()
    {
        pool.Node.Volumes = () => throw new IOException("the LUN does not answer");
        using var readings = viewers.Enter();
        await AsyncWait.UntilAsync(() => clock.Timers == 6);
        clock.Pass(TimeSpan.FromSeconds(3));
        await AsyncWait.UntilAsync(() => readings.Rows.Since(0).Text is { } text && text.Contains(
            "the volumes could not be checked", StringComparison.Ordinal));
    }

    [Fact]
    public async Task While_the_LUN_does_not_answer_this_host_is_shown_and_the_page_says_why()
    {
        using var silent = new LiveViewers(new SilentLun(new NodePoolSource(pool.Node, pool)), clock).Enter();
        await AsyncWait.UntilAsync(() => clock.Timers == 5);
        Assert.Null(silent.Rows.Since(0).Text);
        clock.Pass(TimeSpan.FromSeconds(3));
        // This node, the SPM and the others wait for the next time, and the listing for its limit.
        await AsyncWait.UntilAsync(() => clock.Timers == 4);
        clock.Pass(TimeSpan.FromSeconds(1));
        await AsyncWait.UntilAsync(() => silent.Rows.Since(0).Text is { } text
            && text.Contains("the LUN has not responded for 3 s", StringComparison.Ordinal)
            && text.Contains("\"isCurrent\":false", StringComparison.Ordinal));
    }

    /// <summary>Each of its readings is done and waits for the next time.</summary>
    Task AllWaitAsync() => AsyncWait.UntilAsync(() => clock.Timers == 6 && viewers.Readings!.Rows.Since(0).Text is { } text
        && text.Contains("[\"node\"", StringComparison.Ordinal));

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
