using System.Diagnostics;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Availability;

/// <summary>Measures, with the default timeouts, how long a guest is down after its host has lost power. The agent needs 2 s.</summary>
[Trait("suite", "libvirt")]
public sealed class RestartTimeTests
{
    /// <summary>The result depends on the moment of the failure between two renewals, so each round waits a third of that longer.</summary>
    const int Rounds = 3;

    [Theory(Explicit = true)]
    [InlineData("block", "quick", false)]
    [InlineData("block", "quick", true)]
    [InlineData("block", "proven", true)]
    [InlineData("file", "", true)]
    public async Task Restart_times_beside_those_of_Pacemaker(string kind, string takeover, bool isSpm)
    {
        var options = kind == "block" ? $"--takeover {takeover}" : "";

        var times = await Task.WhenAll(MeasureAsync(kind, options, isSpm, usesPacemaker: false), MeasureAsync(kind, options, isSpm, true));

        NodeCluster.Report($"figure: {kind} {options}: the guest of {(isSpm ? "the SPM" : "a follower")} wrote again after {times[0]} s, "
            + $"and with Pacemaker after {times[1]} s");
    }

    [Fact(Explicit = true)]
    public async Task Restart_times_of_twenty_guests()
    {
        await using var rack = await Rack.StartAsync("fence_rack", "--takeover quick", restarts: true);
        List<CountingGuest> guests = [];
        foreach (var name in Enumerable.Range(1, 20).Select(number => $"vm{number}"))
        {
            guests.Add(await CountingGuest.CreateAsync(rack, name, then: $"spm guest register {name} --restart on; virsh start {name}"));
        }
        rack.SetFlag("slow");
        await rack.WitnessedAsync(rack.A);
        rack.SetFlag("hosta/broken");
        var watch = Stopwatch.StartNew();

        await rack.A.PowerAsync("off");

        var seconds = await Task.WhenAll(guests.Select(async guest =>
        {
            await guest.RunsOnAsync(rack.B);
            return (int)watch.Elapsed.TotalSeconds;
        }));
        NodeCluster.Report($"figure: the first of 20 guests wrote again after {seconds.Min()} s, and the last after {seconds.Max()} s");
        foreach (var guest in guests)
        {
            await guest.VerifyAsync(rack.B, stops: 1);
        }
    }

    static async Task<string> MeasureAsync(string kind, string options, bool isSpm, bool usesPacemaker)
    {
        var agent = usesPacemaker ? "fence_pacemaker" : "fence_rack";
        await using var rack = await Rack.StartAsync(agent, options, restarts: !usesPacemaker, kind: kind);
        rack.SetFlag("slow");
        var guest = await CountingGuest.CreateAsync(rack);
        var (victim, other, seconds) = (rack.A, rack.B, new List<int>());
        await (usesPacemaker ? rack.ManageAsync(guest) : Task.CompletedTask);
        for (var round = 0; round < Rounds; round++)
        {
            // This also renews the guest's attempts.
            await victim.DoAsync(usesPacemaker ? "true" : "spm guest register vm --restart on; spm guest start vm");
            await (isSpm ? victim : other).BecomeSpmAsync();
            // H21: a host that has just joined has seen the other one after two renewals.
            await Task.Delay(TimeSpan.FromSeconds(45 + (7 * round)));
            var watch = Stopwatch.StartNew();
            await victim.PowerAsync("off");
            await guest.RunsOnAsync(other);
            seconds.Add((int)watch.Elapsed.TotalSeconds);
            await victim.PowerAsync("on");
            await (usesPacemaker ? rack.SettledAsync(guest, other) : victim.ReadyAsync());
            (victim, other) = (other, victim);
        }
        await guest.VerifyAsync(victim, Rounds);
        return string.Join(", ", seconds);
    }
}
