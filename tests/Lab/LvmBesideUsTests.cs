using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>Stock lvm2 in the same hosts: what it reports while we change the metadata.</summary>
[Trait("suite", "lab-block")]
public class LvmBesideUsTests(ITestOutputHelper output)
{
    /// <summary>What lvm2 warns of when it reads, without a lock, beside another host that writes: between the text and the kernel's map, or between the
    /// headers of the two copies. It exits with 0 and shows what is newer. Stock lvm2 as the writer brings the same out of it
    /// (README.md).</summary>
    private static readonly string[] Between =
    [
        "WARNING: Cannot find matching striped segment for ", "WARNING: ignoring metadata seqno ", "WARNING: Inconsistent metadata found for VG ",
        "See vgck --updatemetadata to correct inconsistency.",
    ];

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
