using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.Formats.Sizes;
using OvirtSpm.Guests.Watches;
using OvirtSpm.Monitor;
using OvirtSpm.Monitor.Qmp;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Activation;

public sealed class GuestServiceTests
{
    [Fact]
    public async Task A_guest_is_continued_after_a_storage_error_unless_said_otherwise_and_asking_again_changes_it()
    {
        var guests = await ServiceAsync();
        Assert.Equal(("auto_resume", null), Policy(guests.Watch(new WatchGuestRequest("/run/a.qmp", null))));
        guests.Watch(new WatchGuestRequest("/run/a.qmp", null, "kill", 200));
        Assert.Equal(("kill", 200), Policy(await SeenAsync(guests, "kill")));
        // What is not said stays.
        guests.Watch(new WatchGuestRequest("/run/a.qmp", null));
        guests.Watch(new WatchGuestRequest("/run/a.qmp", null, KillAfterSeconds: 100));
        Assert.Equal(("kill", 100), Policy(await SeenAsync(guests, "kill", 100)));
        guests.Watch(new WatchGuestRequest("/run/a.qmp", null, "leave_paused"));
        Assert.Equal(("leave_paused", null), Policy(await SeenAsync(guests, "leave_paused")));
        await guests.StopAsync();
    }

    [Theory]
    [InlineData("resume", null, "is not a resume behavior")]
    [InlineData("kill", 1.0, "10 to 86400")]
    [InlineData("kill", 1e9, "10 to 86400")]
    [InlineData("kill", double.NaN, "10 to 86400")]
    [InlineData("auto_resume", 80.0, "only to the resume behavior 'kill'")]
    public async Task A_policy_that_is_none_is_refused_and_nothing_is_watched(string behavior, double? killAfter, string why)
    {
        var guests = await ServiceAsync();
        var refusal = Assert.Throws<Refusal>(() => guests.Watch(new WatchGuestRequest("/run/a.qmp", null, behavior, killAfter)));
        Assert.Contains(why, refusal.Message, StringComparison.Ordinal);
        Assert.Empty(guests.Guests());
    }

    [Fact]
    public async Task A_node_that_starts_again_watches_whom_it_watched()
    {
        var roll = new Roll();
        var first = await ServiceAsync(roll);
        first.Watch(new WatchGuestRequest("/run/a.qmp", null, "kill", 200));
        first.Watch(new WatchGuestRequest("/run/b.qmp", "b"));
        first.Watch(new WatchGuestRequest("/run/c.qmp", null));
        first.Watch(new WatchGuestRequest("/run/d.qmp", null));
        await first.ForgetAsync("c");
        await first.StopAsync();

        var second = await ServiceAsync(roll);
        // Somebody is quicker than the node's own start. What is not said stays.
        Assert.Equal(("kill", 200), Policy(second.Watch(new WatchGuestRequest("/run/a.qmp", null))));
        second.Watch(new WatchGuestRequest("/run/b.qmp", "b", "leave_paused"));
        await second.ForgetAsync("d");
        second.Restore();
        Assert.Equal([("a", "/run/a.qmp"), ("b", "/run/b.qmp")], second.Guests().Select(guest => (guest.Name, guest.Qmp)));
        await AsyncWait.UntilAsync(() => second.Guests() is [var a, var b] && (Policy(a), Policy(b)) == (("kill", 200), ("leave_paused", null)));
        await second.StopAsync();
    }

    [Fact]
    public async Task Who_was_watched_is_not_known_and_what_is_asked_now_is_done()
    {
        var roll = new Roll { Fails = true };
        var log = new ListLogger();
        var guests = await ServiceAsync(roll, log);
        guests.Restore();
        Assert.Contains("the list of watched guests cannot be read; watch each guest again: no disk", Assert.Single(log),
            StringComparison.Ordinal);
        guests.Watch(new WatchGuestRequest("/run/a.qmp", null));
        Assert.Contains(log, line => line.StartsWith("the list of watched guests will not survive a restart of the node",
            StringComparison.Ordinal));
        Assert.Single(guests.Guests());
        await guests.StopAsync();
    }

    [Theory]
    [InlineData("a/b")]
    [InlineData("..")]
    [InlineData(null)]
    public async Task A_name_by_which_it_could_not_be_forgotten_is_refused(string? name)
    {
        var guests = await ServiceAsync();
        var refusal = Assert.Throws<Refusal>(() => guests.Watch(new WatchGuestRequest("/run/.qmp", name)));
        Assert.Contains("is not a valid guest name", refusal.Message, StringComparison.Ordinal);
        Assert.Empty(guests.Guests());
    }

    /// It was accepted without a word, took QEMU's only monitor connection, and the guest's disks never grew.
    [Fact]
    public async Task A_guest_whose_disks_another_host_serves_is_told_from_one_that_is_kept_large_enough()
    {
        var guests = await ServiceAsync(transport: new DisklessGuest());
        var guest = await guests.WatchAsync(new WatchGuestRequest("/run/a.qmp", null));
        Assert.Equal("running", guest.State);
        Assert.Contains("watch it from the node on its own host", guest.Why, StringComparison.Ordinal);
        await guests.StopAsync();
    }

    [Fact]
    public async Task The_socket_of_a_storage_daemon_is_refused_and_not_watched()
    {
        var guests = await ServiceAsync(transport: new DisklessGuest { IsStorageDaemon = true });
        var refusal = await Assert.ThrowsAsync<Refusal>(() => guests.WatchAsync(new WatchGuestRequest("/run/a.qmp", null)));
        Assert.Contains("belongs to no guest", refusal.Message, StringComparison.Ordinal);
        Assert.Empty(guests.Guests());
    }

    [Fact]
    public async Task Of_two_watches_on_one_socket_the_connected_one_is_used()
    {
        var guests = await ServiceAsync(transport: new DisklessGuest(), unanswered: 1);
        guests.Watch(new WatchGuestRequest("/run/a.qmp", "former"));
        await guests.WatchAsync(new WatchGuestRequest("/run/a.qmp", "current"));
        Assert.Equal("current", guests.At("/run/a.qmp").Name);
        Assert.Equal("current", guests.Watches()[0].Asked.Name);
        await guests.StopAsync();
    }

    /// <param name="unanswered">The number of watches that get no connection, before the others use the transport.</param>
    static async Task<GuestService> ServiceAsync(
        IWatchedGuests? roll = null, ListLogger? log = null, IQmpTransport? transport = null, int unanswered = 0)
    {
        var host = await TestHost.JoinAsync(await TestDomain.LunAsync(), 2);
        return new GuestService(
            path => unanswered-- > 0 || transport is null ? new Nobody(path) : transport,
            _ => null, host.Growth, host.Probe, GrowthPolicy.Default,
            // With a monitor that answers, the wait for its first reply must not time out.
            transport is null ? TimeProvider.System : new ManualClock(), new MonitorInstruments(new Meter("test")), log ?? host.Log)
        {
            Store = roll,
        };
    }

    static (string?, double?) Policy(GuestReply guest) => (guest.ResumeBehavior, guest.KillAfterSeconds);

    /// <summary>The guest's own loop takes the change; it may run on another thread.</summary>
    static async Task<GuestReply> SeenAsync(GuestService guests, string behavior, double? killAfter = null)
    {
        await AsyncWait.UntilAsync(() => guests.Guests() is [var guest] && guest.ResumeBehavior == behavior && (killAfter is null || guest.KillAfterSeconds == killAfter));
        return guests.Guests().Single();
    }

    sealed class Roll : IWatchedGuests
    {
        IReadOnlyList<WatchGuestRequest> kept = [];

        public bool Fails { get; init; }

        public IReadOnlyList<WatchGuestRequest> Read() => Fails ? throw new IOException("no disk") : kept;

        public void Write(IReadOnlyList<WatchGuestRequest> guests) => kept = Fails ? throw new IOException("no disk") : guests;
    }

    sealed class Nobody(string path) : IQmpTransport
    {
        public string Name => path;

        public ValueTask<Stream> ConnectAsync(CancellationToken stop) => throw new IOException("nobody answers");
    }

    /// <summary>A QEMU that runs and has no disk of any pool.</summary>
    sealed class DisklessGuest : IQmpTransport
    {
        public string Name => "diskless";

        public bool IsStorageDaemon { get; init; }
        public async ValueTask<Stream> ConnectAsync(CancellationToken stop)
        {
            using var listener = new TcpListener(IPAddress.Loopback, 0);
            listener.Start();
            var client = new TcpClient();
            await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint, stop);
            _ = AnswerAsync(await listener.AcceptTcpClientAsync(stop));
            return client.GetStream();
        }

        async Task AnswerAsync(TcpClient monitor)
        {
            using var lines = new StreamReader(monitor.GetStream());
            await using var replies = new StreamWriter(monitor.GetStream()) { AutoFlush = true };
            await replies.WriteLineAsync("""{"QMP": {"version": {"qemu": {"micro": 22, "minor": 2, "major": 7}, "package": ""}, "capabilities": []}}""");
            while (await lines.ReadLineAsync() is { } line)
            {
                using var command = JsonDocument.Parse(line);
                var reply = command.RootElement.GetProperty("execute").GetString() != "query-status" ? "\"return\": []"
                    : IsStorageDaemon ? """ "error": {"class": "CommandNotFound", "desc": "not found"}"""
                    : """ "return": {"status": "running"}""";
                await replies.WriteLineAsync($$"""{ {{reply}}, "id": {{command.RootElement.GetProperty("id")}}}""");
            }
        }
    }
}
