using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using OvirtSpm.EndToEnd.Cli;

namespace OvirtSpm.EndToEnd.Availability;

/// <summary>Measures migrations of 2 GiB of random memory. Both hosts share this machine's processors.</summary>
[Trait("suite", "libvirt")]
public sealed class MigrationRateTests(ITestOutputHelper output)
{
    const int Rounds = 5, RandomMiB = 2048, GuestMiB = 2100;

    /// <summary>Each host accepts the other's key, and forwards a Unix socket to it.</summary>
    const string Sshd = """
        mkdir -p -m 700 /run/sshd; mkdir -m 777 /run/forward
        /usr/sbin/sshd -f /dev/null -h $RACK/key -o AuthorizedKeysFile=$RACK/key.pub -o StrictModes=no -E /var/log/sshd.log </dev/null
        """;

    [Fact(Explicit = true)]
    public async Task Migration_rates()
    {
        Assert.SkipUnless(CliTool.Exists("sshd"), "OpenSSH is the peer (Debian package openssh-server)");
        await using var rack = await Rack.StartAsync(agent: null, "--io-timeout 10 --watchdog-timeout 0");
        var guest = await CountingGuest.CreateAsync(rack, then: $"""
            virsh setmaxmem vm {GuestMiB}M --config; virsh setmem vm {GuestMiB}M --config; spm guest register vm; virsh start vm
            rack fill_memory {GuestMiB} {RandomMiB}
            ssh-keygen -q -t ed25519 -N '' -f $RACK/key
            """);
        await Task.WhenAll(rack.A.DoAsync(Sshd), rack.B.DoAsync(Sshd));
        await Task.WhenAll(rack.A.DoAsync(Forward("hostb")), rack.B.DoAsync(Forward("hosta")));
        var (from, to) = (rack.A, rack.B);
        var figures = new Dictionary<string, List<double[]>> { ["default"] = [], ["plain TCP"] = [], ["SSH tunnel"] = [] };

        // The first round only warms up.
        for (var round = 0; round <= Rounds; round++)
        {
            foreach (var (way, samples) in figures)
            {
                await to.DoAsync($"rm -f /run/forward/{to.Name}");
                var (busy, watch) = (BusySeconds(), Stopwatch.StartNew());
                await from.DoAsync(CommandOf(way, to.Name));
                var (cpu, whole) = (BusySeconds() - busy, watch.Elapsed.TotalSeconds);
                var job = await to.DoAsync("virsh domjobinfo vm --completed --rawstats");
                Assert.InRange(Number(job, "memory_processed") / (1 << 20), RandomMiB, 2 * RandomMiB);
                double[] sample = [Number(job, "memory_bps") / (1 << 20), cpu, Number(job, "downtime"), whole];
                samples.AddRange(round > 0 ? [sample] : []);
                await guest.RunsOnAsync(to);
                await Task.Delay(TimeSpan.FromSeconds(3), TestContext.Current.CancellationToken);
                (from, to) = (to, from);
            }
        }

        foreach (var (way, samples) in figures)
        {
            double Median(int column) => samples.Select(sample => sample[column]).Order().ElementAt(Rounds / 2);
            output.WriteLine($"{way}: {Median(0):0} MiB/s, {Median(1):0.0} s of CPU, a pause of {Median(2):0} ms, {Median(3):0.0} s in all");
        }
        await guest.VerifyAsync(from, stops: 0);
    }

    static string Forward(string host) => $"""
        ssh -F /dev/null -fN -i $RACK/key -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o StreamLocalBindMask=0 \
            -c aes128-ctr -L /run/forward/to-{host}:/run/forward/{host} {host} >/dev/null 2>&1 </dev/null
        ln -s to-{host} /run/forward/{host}
        """;

    static string CommandOf(string way, string to) => way switch
    {
        "default" => $"spm guest migrate vm --to {to}",
        "plain TCP" => $"spm guest migrate vm --to {to} --transport tcp",
        _ => $"virsh migrate --live --p2p --persistent --undefinesource vm qemu+tcp://{to}/system unix:///run/forward/{to}",
    };

    static double Number(string job, string name) =>
        double.Parse(Regex.Match(job, $@"^{name}: *(\d+)", RegexOptions.Multiline).Groups[1].Value, CultureInfo.InvariantCulture);

    /// <summary>The time that all processors of this machine have spent on anything but waiting.</summary>
    static double BusySeconds()
    {
        var ticks = File.ReadLines("/proc/stat").First().Split(' ', StringSplitOptions.RemoveEmptyEntries)[1..].Select(long.Parse).ToList();
        return (ticks[0] + ticks[1] + ticks[2] + ticks[5] + ticks[6]) / 100.0;
    }
}
