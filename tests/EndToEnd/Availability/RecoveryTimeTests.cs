using System.Diagnostics;
using System.Globalization;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Availability;

/// <summary>Measures the recoveries of a pool with the default timeouts and quick takeover. The fence agent needs 2 s.</summary>
[Trait("suite", "libvirt")]
public sealed class RecoveryTimeTests
{
    const string Quick = "--takeover quick";

    readonly OrderedDictionary<string, List<double>> figures = [];

    [Theory(Explicit = true)]
    [InlineData("a follower has lost its power", 10)]
    [InlineData("the SPM has lost its power", 10)]
    [InlineData("a follower with separate networks hangs", 5)]
    [InlineData("the SPM with separate networks hangs", 5)]
    [InlineData("a follower with separate networks has lost its power, and only its outlets answer", 5)]
    [InlineData("a follower hangs", 3)]
    public async Task Restart_times_after_a_failure(string failure, int rounds)
    {
        var isSeparate = failure.Contains("separate", StringComparison.Ordinal);
        var usesOutlets = failure.EndsWith("answer", StringComparison.Ordinal);
        await using var rack = await Rack.StartAsync("fence_rack", Quick, restarts: true, separate: isSeparate);
        rack.SetFlag("slow");
        foreach (var (host, peer) in new[] { (rack.A, rack.B), (rack.B, rack.A) }.Where(_ => usesOutlets))
        {
            var level = $"/etc/spm/fence/{peer.Name}.level2";
            await host.DoAsync($"umask 077; mkdir {level}; printf '%s\\n' agent=fence_rack plug={peer.Name} outlet=1 >{level}/left");
        }
        var guest = await CountingGuest.CreateAsync(rack);
        var (victim, other, isSpm) = (rack.A, rack.B, failure.StartsWith("the SPM", StringComparison.Ordinal));
        for (var round = 0; round < rounds; round++)
        {
            // This also renews the guest's attempts.
            await victim.DoAsync("spm guest set vm --restart on; spm guest start vm");
            await (isSpm ? victim : other).BecomeSpmAsync();
            await Task.Delay(TimeSpan.FromSeconds(30 + (11.0 * round / rounds)), TestContext.Current.CancellationToken);
            var waiting = isSpm && !isSeparate ? await BeginHeldCommandAsync(victim, other, $"held{round}") : null;
            // A host whose outlets are on and whose controller is dead looks like one that hangs.
            rack.SetFlag("dead-controller", usesOutlets);
            var watch = Stopwatch.StartNew();
            await (usesOutlets || failure.EndsWith("hangs", StringComparison.Ordinal) ? HangAsync(rack, victim) : victim.PowerAsync("off"));
            await Task.WhenAll(
                TimeAsync("its guest wrote again", watch, guest.RunsOnAsync(other)), TimeAsync("a waiting command ended", watch, waiting),
                TimeAsync("a disk was created", watch, isSpm ? CreateDiskAsync(other, $"new{round}") : null));
            rack.SetFlag("dead-controller", false);
            await victim.PowerAsync("on");
            await victim.ReadyAsync();
            (victim, other) = (other, victim);
        }
        await guest.VerifyAsync(victim, rounds);
        Report(failure);
    }

    /// <summary>The time runs from the end of multipath's queueing, which the advised settings put at 8 T.</summary>
    [Fact(Explicit = true)]
    public async Task Restart_times_after_lost_paths()
    {
        const int Rounds = 3;
        await using var rack = await Rack.StartAsync(agent: null, Quick, restarts: true, paths: true);
        var guest = await CountingGuest.CreateAsync(rack);
        var (victim, other) = (rack.A, rack.B);
        for (var round = 0; round < Rounds; round++)
        {
            await victim.DoAsync("spm guest set vm --restart on; spm guest start vm");
            await other.BecomeSpmAsync();
            await Task.Delay(TimeSpan.FromSeconds(45 + (7 * round)), TestContext.Current.CancellationToken);
            var watch = Stopwatch.StartNew();
            victim.Queue();
            await Task.Delay(TimeSpan.FromSeconds(80), TestContext.Current.CancellationToken);
            victim.HasNoPath = true;
            var freed = other.UntilAsync($"test $({RackHost.Get}/events?kind=host-fenced | grep -o 'has withdrawn' | wc -l) -gt {round}");
            await Task.WhenAll(
                TimeAsync("since multipath gave up, its disks were free", Stopwatch.StartNew(), freed),
                TimeAsync("its guest wrote again", watch, guest.RunsOnAsync(other)));
            await victim.PowerAsync("off");
            victim.HasNoPath = false;
            await victim.PowerAsync("on");
            await victim.ReadyAsync();
            (victim, other) = (other, victim);
        }
        await guest.VerifyAsync(victim, Rounds);
        Report("a follower has lost all paths");
    }

    /// <summary>The host's frozen processes keep their locks for one lease time, as the server would.</summary>
    [Fact(Explicit = true)]
    public async Task Restart_times_in_a_directory_with_the_locks_of_a_short_NFS_lease()
    {
        const int Rounds = 5;
        await using var rack = await Rack.StartAsync(agent: null, "--io-timeout 2", restarts: true, kind: "file");
        var guest = await CountingGuest.CreateAsync(rack);
        var (victim, other) = (rack.A, rack.B);
        for (var round = 0; round < Rounds; round++)
        {
            await victim.DoAsync("spm guest set vm --restart on; spm guest start vm");
            await other.BecomeSpmAsync();
            await Task.Delay(TimeSpan.FromSeconds(12 + (0.9 * round)), TestContext.Current.CancellationToken);
            var watch = Stopwatch.StartNew();
            await HangAsync(rack, victim);
            await Task.Delay(TimeSpan.FromSeconds(20), TestContext.Current.CancellationToken);
            await victim.PowerAsync("off");
            await TimeAsync("its guest wrote again", watch, guest.RunsOnAsync(other));
            await victim.PowerAsync("on");
            await victim.ReadyAsync();
            (victim, other) = (other, victim);
        }
        await guest.VerifyAsync(victim, Rounds);
        Report("a follower has died in a directory with a lease of 20 s");
    }

    /// <summary>libvirt waits 7 s in each start, as for a TPM or a switch port. A guest is defined just before its start.</summary>
    [Fact(Explicit = true)]
    public async Task Restart_times_of_nine_guests_whose_starts_are_slow()
    {
        await using var rack = await Rack.StartAsync("fence_rack", Quick, restarts: true);
        List<CountingGuest> guests = [];
        foreach (var name in Enumerable.Range(1, 9).Select(number => $"vm{number}"))
        {
            var then = $"spm guest register {name} --restart on; virsh start {name}; virsh suspend {name}";
            guests.Add(await CountingGuest.CreateAsync(rack, name, then: then));
        }
        await rack.B.DoAsync("""sed -i '1a [ "$2" != start ] || sleep 7' /etc/libvirt/hooks/qemu.d/zz""");
        await rack.WitnessedAsync(rack.A);

        await rack.A.PowerAsync("off");
        var definitions = $"{rack.Folder}/hostb/etc/libvirt/qemu";
        var began = await Task.WhenAll(guests.Select(async guest =>
        {
            while (!File.Exists($"{definitions}/{guest.Name}.xml"))
            {
                await Task.Delay(50, TestContext.Current.CancellationToken);
            }
            return Stopwatch.GetTimestamp();
        })).WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);

        await Task.WhenAll(guests.Select(guest => guest.RunsOnAsync(rack.B)));
        Note("since the first start, the last began", Stopwatch.GetElapsedTime(began.Min(), began.Max()).TotalSeconds);
        Report("nine slow starts");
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
