using System.Diagnostics;
using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>R21: a watchdog resets a host whose node hangs with the SPM lease, and no other. The pool has proven takeover.</summary>
[Trait("suite", "lab-block")]
public class WatchdogTests(ITestOutputHelper output)
{
    /// <summary>The node logs this when its term has begun.</summary>
    const string Leads = "SPM with epoch";

    [Fact]
    public async Task The_host_of_a_stopped_SPM_is_reset_before_its_successor_leads()
    {
        await using var pool = await CreateAsync("/dev/watchdog1", LabPool.LongIoTimeout);
        var volume = await pool.CreateVolumeAsync(await pool.LeaderAsync());
        var (former, other, _) = await pool.PartsAsync();
        Assert.Equal("i6300ESB timer", (await former.Host.DoAsync("cat /sys/class/watchdog/watchdog1/identity")).Trim());
        var earlier = other.Log.Length;

        var stopped = Stopwatch.StartNew();
        await former.SignalAsync("STOP");
        await former.Host.ResetByItselfAsync(LabWait.Patience);
        var (logAtReset, reset) = (other.Log[earlier..], stopped.Elapsed);
        await pool.LeaderAsync(other);

        output.WriteLine($"figure: the host was reset after {reset.TotalSeconds:0.0} s, "
            + $"and its successor led after {stopped.Elapsed.TotalSeconds:0.0} s");
        Assert.DoesNotContain(Leads, logAtReset);
        await pool.ExtendAsync(other, volume, 512);
        Assert.Contains(Leads, other.Log[earlier..]);
        await pool.VerifyAsync(other);
    }

    [Fact(Explicit = true)]
    public async Task The_host_of_a_stopped_follower_is_not_reset_and_its_guest_keeps_writing()
    {
        await using var pool = await CreateAsync("/dev/watchdog0", LabPool.IoTimeout);
        var (_, follower, _) = await pool.PartsAsync();
        var guest = await LabGuest.StartAsync(pool, follower);

        await follower.SignalAsync("STOP");
        // Longer than lease and watchdog together: an SPM would be reset by now.
        await Task.Delay(TimeSpan.FromSeconds((10 * LabPool.IoTimeout) + LabPool.WatchdogTimeout), TestContext.Current.CancellationToken);
        await guest.WritesOnAsync();
        await follower.SignalAsync("CONT");

        await pool.IsAsync(follower, "following");
        await guest.VerifyAsync();
        Assert.Equal(0, guest.Failed);
    }

    /// <summary>Nodes start sooner without Akka, and a watchdog has nothing to do with it.</summary>
    static Task<LabPool> CreateAsync(string watchdog, int ioTimeout) =>
        LabPool.CreateAsync(2, watchdog, "--messages http", ioTimeout: ioTimeout);
}
