using System.Globalization;
using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>Stock lvm2 in the same hosts: how long it takes for what we do, and what it says while we do it.</summary>
[Trait("suite", "lab-block")]
public class LvmBesideUsTests(ITestOutputHelper output)
{
    /// <summary>What lvm2 warns of when it reads, without a lock, beside another host that writes: between the text and the kernel's map, or between the
    /// headers of the two copies. It exits with 0 and shows what is newer. Stock lvm2 as the writer brings the same out of it (README of the tests).</summary>
    private static readonly string[] Between =
    [
        "WARNING: Cannot find matching striped segment for ", "WARNING: ignoring metadata seqno ", "WARNING: Inconsistent metadata found for VG ",
        "See vgck --updatemetadata to correct inconsistency.",
    ];

    [Fact(Explicit = true)]
    public async Task An_extend_is_twenty_times_faster_than_lvextend_and_a_refresh()
    {
        const int Extends = 50;
        await using var pool = await LabPool.CreateAsync(1);
        var node = await pool.LeaderAsync();
        var volume = await pool.CreateVolumeAsync(node, gibibytes: 64);
        await node.DoAsync("POST", $"/v1/volumes/{volume}/activate");
        // A node compiles what it runs often, again and better, which takes an emulated processor minutes: the median of 50 extends went from 35 ms at
        // first to 60 ms after 700, and to 33 ms after 2,000. lvm2 is compiled.
        await LabExtends.RunAsync(pool, node, volume, 2200);
        var ours = await LabExtends.RunAsync(pool, node, volume, Extends);

        var device = await LabPool.DeviceAsync(node, volume);

        // The same volume, without a node beside it, and with nothing but the LUN to look at.
        await node.SignalAsync("KILL");
        var script = Path.Combine(node.Host.Share, "lvextend.sh");
        await File.WriteAllTextAsync(script, $$"""
            for ((i = 0; i < {{Extends}}; i++)); do
                begun=${EPOCHREALTIME/./}
                lvextend --devices /dev/sda -L +8m $1 >/dev/null && lvchange --devices /dev/sda --refresh $1 || exit
                echo $((${EPOCHREALTIME/./} - begun))
            done
            """);
        var stock = (await node.Host.DoAsync($"bash {script} {device}", TimeSpan.FromHours(1))).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => double.Parse(line, CultureInfo.InvariantCulture) / 1e6).ToList();
        Assert.Equal(Extends, stock.Count);

        var (median, theirs) = (Median(ours), Median(stock));
        output.WriteLine($"figure: {Extends} extends in one virtual host, request until the device is larger: median {median * 1000:0.0} ms (slowest {ours.Max() * 1000:0} ms); "
            + $"lvextend and lvchange --refresh: {theirs * 1000:0} ms (slowest {stock.Max() * 1000:0} ms): {theirs / median:0.0} times faster");
        Assert.True(theirs >= 20 * median, $"{theirs / median:0.0}");
    }

    /// lvm2 takes no lock of ours, so it reads while texts and headers are being written. Whatever else it says on stderr counts, and any other exit code.
    [Fact(Explicit = true)]
    public async Task Lvs_vgs_and_pvs_in_loops_on_every_host_do_not_fail_beside_500_extends()
    {
        const int Extends = 500;
        await using var pool = await LabPool.CreateAsync(2);
        var (leader, other, _) = await pool.PartsAsync();
        var volume = await pool.CreateVolumeAsync(other, gibibytes: 8);
        await other.DoAsync("POST", $"/v1/volumes/{volume}/activate");
        // The first one compiles what an extend needs, on both hosts, which takes seconds under emulation.
        await pool.ExtendAsync(other, volume, 256);
        var storms = pool.Nodes.Select(node => node.Host.RunAsync($$"""
            cd {{node.Host.Share}}
            while [ ! -e stop ]; do
                for verb in lvs vgs pvs; do
                    $verb >listed 2>said; code=$?
                    [ $code = 0 ] || echo "$verb: $code"
                    cat said
                    echo $verb >>ran
                done
            done
            """, TimeSpan.FromHours(1))).ToList();
        var ours = await LabExtends.RunAsync(pool, other, volume, Extends);
        foreach (var node in pool.Nodes)
        {
            await File.WriteAllTextAsync(Path.Combine(node.Host.Share, "stop"), "");
        }
        var said = (await Task.WhenAll(storms)).SelectMany(storm => storm.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
            .ToLookup(line => Between.Any(known => line.StartsWith(known, StringComparison.Ordinal)));
        var commands = pool.Nodes.Select(node => File.ReadAllLines(Path.Combine(node.Host.Share, "ran")).Length).ToList();
        output.WriteLine($"figure: {Extends} extends beside {string.Join(" and ", commands)} lvs, vgs and pvs on two hosts: median {Median(ours) * 1000:0} ms, slowest {ours.Max() * 1000:0} ms; "
            + $"all exited with 0, and wrote {said[true].Count()} lines for having read in the middle of a change");
        Assert.All(commands, count => Assert.True(count >= 3));
        Assert.Empty(said[false]);
        await pool.ExtendAsync(other, volume, 256 + (8 * Extends) + 8);
        await other.DoAsync("POST", $"/v1/volumes/{volume}/deactivate");
        await pool.VerifyAsync(leader);
    }

    private static double Median(IReadOnlyList<double> of) => of.Order().ElementAt(of.Count / 2);
}
