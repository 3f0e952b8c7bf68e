using System.Diagnostics;
using System.Globalization;
using OvirtSpm.Interop.Nodes;

namespace OvirtSpm.Interop.Availability;

/// <summary>Measures the recoveries of a pool with the default timeouts and quick takeover. The fence agent needs 2 s.</summary>
[Trait("suite", "libvirt")]
public sealed class RecoveryTimeTests
{
    const string Quick = "--takeover quick";

    readonly OrderedDictionary<string, List<double>> figures = [];

    [Theory(Explicit = true)]
    [InlineData("a follower has lost its power", 10)]
    [InlineData("the SPM has lost its power", 10)]
    [InlineData("a follower hangs", 3)]
    public async Task Restart_times_after_a_failure(string failure, int rounds)
    {
        await using var rack = await Rack.StartAsync("fence_rack", Quick, restarts: true);
        rack.SetFlag("slow");
        var guest = await CountingGuest.CreateAsync(rack);
        var (victim, other, isSpm) = (rack.A, rack.B, failure.StartsWith("the SPM", StringComparison.Ordinal));
        for (var round = 0; round < rounds; round++)
        {
            // This also renews the guest's attempts.
            await victim.DoAsync("spm guest set vm --restart on; spm guest start vm");
            await (isSpm ? victim : other).BecomeSpmAsync();
            await Task.Delay(TimeSpan.FromSeconds(30 + (1.1 * round)), TestContext.Current.CancellationToken);
            var waiting = isSpm ? await BeginHeldCommandAsync(victim, other, $"held{round}") : null;
            var watch = Stopwatch.StartNew();
            await (failure.EndsWith("hangs", StringComparison.Ordinal) ? HangAsync(rack, victim) : victim.PowerAsync("off"));
            await Task.WhenAll(
                TimeAsync("its guest wrote again", watch, guest.RunsOnAsync(other)), TimeAsync("a waiting command ended", watch, waiting),
                TimeAsync("a disk was created", watch, isSpm ? CreateDiskAsync(other, $"new{round}") : null));
            await victim.PowerAsync("on");
            await victim.ReadyAsync();
            (victim, other) = (other, victim);
        }
        await guest.VerifyAsync(victim, rounds);
        Report(failure);
    }

    [Theory(Explicit = true)]
    [InlineData("a follower")]
    [InlineData("the SPM")]
    public async Task Restart_times_of_the_node(string role)
    {
        Assert.SkipUnless(File.Exists("/lib/systemd/systemd"), "systemd is not installed");
        await using var rack = await Rack.StartAsync(agent: null, Quick, systemd: true);
        var volume = await rack.A.DoAsync($"""
            spm volume create --size 100G --alias db >&2; spm volume activate db >&2; {RackHost.Get}/volumes/db | cut -d'"' -f4
            """);
        for (var round = 1; round <= 10; round++)
        {
            await (role == "the SPM" ? rack.A : rack.B).BecomeSpmAsync();
            await Task.Delay(TimeSpan.FromSeconds(10 + round), TestContext.Current.CancellationToken);
            var milliseconds = await rack.A.DoAsync($$"""
                former=$(systemctl show --value -p MainPID spm-node); began=$(date +%s%3N); systemctl --no-block restart spm-node
                while [ -e /proc/$former ]; do sleep 0.02; done
                until {{RackHost.Get}}/volumes/{{volume}}/extend --json '{"sizeBytes":{{(4L + round) << 29}}}' >&2; do sleep 0.05; done
                echo $(($(date +%s%3N) - began))
                """);
            Note("a disk was extended", double.Parse(milliseconds, CultureInfo.InvariantCulture) / 1000);
        }
        Report($"systemd restarted the node of {role}");
    }

    static async Task<Task> BeginHeldCommandAsync(RackHost spm, RackHost other, string disk)
    {
        await spm.DoAsync($"rm -f $RACK/held\n{RecoveryTests.HoldReplies}");
        var command = CreateDiskAsync(other, disk);
        await other.UntilAsync("test -e $RACK/held");
        return command;
    }

    static Task<string> CreateDiskAsync(RackHost host, string disk) => host.DoAsync($"spm disk create {disk} 8M");

    static async Task HangAsync(Rack rack, RackHost host)
    {
        await host.DoAsync("kill -STOP -1");
        await rack.DoAsync("cable", host.Name, "down");
    }

    async Task TimeAsync(string what, Stopwatch watch, Task? work)
    {
        if (work is not null)
        {
            await work;
            Note(what, watch.Elapsed.TotalSeconds);
        }
    }

    void Note(string what, double seconds)
    {
        lock (figures)
        {
            figures.TryAdd(what, []);
            figures[what].Add(seconds);
        }
    }

    void Report(string cause)
    {
        foreach (var (what, seconds) in figures)
        {
            seconds.Sort();
            var median = (seconds[(seconds.Count - 1) / 2] + seconds[seconds.Count / 2]) / 2;
            NodeCluster.Report($"figure: {cause}: {what} after {median:0.0} s ({seconds[0]:0.0} to {seconds[^1]:0.0})");
        }
    }
}
