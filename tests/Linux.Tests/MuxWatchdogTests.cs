using System.Net.Sockets;
using OvirtSpm.Leases;
using OvirtSpm.Linux.Watchdogs;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Linux.Tests;

/// <summary>R21 with watchdog-mux, which resets the host 60 to 72 s after a client's last byte.</summary>
public sealed class MuxWatchdogTests : IDisposable
{
    readonly Socket daemon = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    readonly ManualClock clock = new();
    readonly MuxWatchdog watchdog;

    public MuxWatchdogTests()
    {
        var path = Path.Combine(Path.GetTempPath(), $"mux-{Guid.NewGuid():N}");
        daemon.Bind(new UnixDomainSocketEndPoint(path));
        daemon.Listen();
        watchdog = new(path, clock, new ListLogger());
    }

    [Theory]
    [InlineData(10, 32)]
    [InlineData(10, 60)]
    [InlineData(1, 68)]
    [InlineData(30, 300)]
    public void The_host_is_reset_after_its_deadline_and_before_another_takes_over(int ioTimeout, int watchdogTimeout)
    {
        const int LastRenewal = 100;
        clock.Pass(TimeSpan.FromSeconds(3));
        Assert.Null(watchdog.Prepare(Timing(ioTimeout, watchdogTimeout)));
        Assert.Equal("V", Rest(daemon.Accept()));
        Assert.Null(Feed(8 * ioTimeout));
        var (client, heard) = (daemon.Accept(), new List<int> { 0 });
        for (var second = 1; second < 1000; second++)
        {
            clock.Pass(TimeSpan.FromSeconds(1));
            Assert.Null(second <= LastRenewal ? Feed(8 * ioTimeout) : null);
            if (client.Available > 0)
            {
                var message = new byte[2];
                Assert.Equal([0], message[..client.Receive(message)]);
                // Long enough for the daemon to feed its device, and short enough for it not to warn.
                Assert.InRange(second - heard[^1], 5, 50);
                // The same instants for every node of the host, whenever it connected.
                Assert.Equal(0, clock.GetElapsedTime(0).TotalSeconds % 10);
                heard.Add(second);
            }
        }
        var deadline = LastRenewal + 8 * ioTimeout;
        Assert.InRange(heard[^1], deadline + 5 - 60, deadline + watchdogTimeout - 72);
        watchdog.Disarm();
        Assert.Equal(("V", false), (Rest(client), watchdog.IsArmed));
    }

    [Fact]
    public void It_is_not_armed_if_it_could_not_reset_the_host_in_time()
    {
        Assert.Contains("--watchdog-timeout of at least 68", watchdog.Prepare(Timing(1, 60)));
        Assert.Null(watchdog.Prepare(Timing(10, 60)));
        Assert.Contains("too soon", Feed(11));
        daemon.Dispose();
        Assert.Contains("does not respond", Feed(80));
        Assert.False(watchdog.IsArmed);
    }

    public void Dispose()
    {
        watchdog.Dispose();
        daemon.Dispose();
    }

    static LeaseTiming Timing(int io, int watchdog) => new(TimeSpan.FromSeconds(io), TimeSpan.FromSeconds(watchdog));

    static string Rest(Socket client)
    {
        using var reader = new StreamReader(new NetworkStream(client, ownsSocket: true));
        return reader.ReadToEnd();
    }

    string? Feed(int seconds) => watchdog.Feed(clock.GetElapsedTime(0) + TimeSpan.FromSeconds(seconds));
}
