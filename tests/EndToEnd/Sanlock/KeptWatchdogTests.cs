using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using OvirtSpm.EndToEnd.Machines;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.Leases;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Linux.Watchdogs;

namespace OvirtSpm.EndToEnd.Sanlock;

/// <summary>R21 across a crash of the node, without systemd.</summary>
[Trait("suite", "sanlock")]
public sealed class KeptWatchdogTests : IDisposable
{
    static readonly LeaseTiming Timing = new(TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(60));

    readonly string folder = Directory.CreateDirectory($"/var/tmp/spm-kept-{Guid.NewGuid():N}").FullName;

    /// <remarks>watchdog-mux resets the host if a connection ends without a final V, or is silent for a minute.</remarks>
    [Fact]
    public async Task A_restarted_node_disarms_its_former_connection_but_not_before_it_holds_the_lock()
    {
        await using var machine = await SimulatedMachine.StartAsync("host", folder);
        using var mux = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        mux.Bind(new UnixDomainSocketEndPoint($"{folder}/mux"));
        mux.Listen();
        await DoAsync($"""
            ln -s {folder}/mux {MuxWatchdog.DefaultSocket}
            truncate -s 12G {folder}/lun
            spm domain create --domain {folder}/lun --io-timeout 2 --watchdog-timeout 72
            """);
        await StartAsync();
        using var first = await ArmedAsync();
        await KillAsync("KILL");
        await StartAsync();
        await AssertDisarmedAsync(first);

        using var second = await ArmedAsync();
        await KillAsync("KILL");
        while (second.Available > 0)
        {
            second.Receive(new byte[1]);
        }
        // A write that hangs keeps the lock of its killed process.
        using (var lun = File.Open($"{folder}/lun", FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite))
        {
            lun.Lock(0, lun.Length);
            await StartAsync();
            await NodeCluster.WaitAsync("the node waits for the lock", () => Task.FromResult(machine.Log.Contains("for it to exit")));
            await KillAsync("KILL");
            Assert.False(second.Poll(0, SelectMode.SelectRead), "the connection was renewed, disarmed or closed");
        }
        await StartAsync();
        await AssertDisarmedAsync(second);

        using var third = await ArmedAsync();
        await KillAsync("TERM");
        await AssertDisarmedAsync(third);
        await DoAsync("! grep -s 'spm-watchdog-[k]eeper' /proc/[0-9]*/cmdline");

        async Task DoAsync(string script) => (await machine.TypeAsync($"set -e\n{script}")).Succeeded();

        Task StartAsync() => DoAsync($"SPM__WarmUp=false spm node --domain {folder}/lun --host-id 1 --listen 127.0.0.1:0 --watchdog pve "
            + $"--sleep none >>{folder}/host.log 2>&1 </dev/null & echo $! >/run/node.pid");

        Task KillAsync(string signal) => DoAsync($"p=$(cat /run/node.pid); kill -{signal} $p; while [ -e /proc/$p ]; do sleep 0.02; done");

        async Task<Socket> ArmedAsync()
        {
            using var probe = await mux.AcceptAsync().WaitAsync(Hang.Limit);
            await AssertDisarmedAsync(probe);
            return await mux.AcceptAsync().WaitAsync(Hang.Limit);
        }
    }

    [Fact]
    public async Task Wdmd_forgets_the_deadline_of_the_restarted_domain_only()
    {
        await using var daemon = await WdmdDaemon.StartAsync();
        using WdmdWatchdog crashed = Client(daemon, "one"), other = Client(daemon, "two");
        Assert.All([crashed, other], client => Assert.Null(Arm(client)));
        using var restarted = Client(daemon, "one");
        Assert.Null(Arm(restarted));
        Assert.Single(daemon.Log.Split('\n'), line => line.EndsWith("renewal 0 expire 0", StringComparison.Ordinal));
        Assert.DoesNotContain("client dead", daemon.Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_that_lost_its_connection_to_wdmd_warns_and_does_not_become_SPM()
    {
        await using var daemon = await WdmdDaemon.StartAsync();
        using var crashed = Client(daemon, "one");
        Assert.Null(Arm(crashed));
        var keeper = new KeeperProcess($"{folder}/one.pid").Recorded!.Value;
        keeper.Signal(Native.SIGKILL);
        await daemon.UntilAsync("the keeper has exited", () => !keeper.IsAlive);
        using var restarted = Client(daemon, "one");
        Assert.Contains("about to reset this host", Arm(restarted), StringComparison.Ordinal);
        Assert.NotNull(restarted.PendingReset);
    }

    public void Dispose()
    {
        TestContext.Current.TestOutputHelper?.WriteLine(string.Concat(Directory.GetFiles(folder, "*.log").Select(File.ReadAllText)));
        Directory.Delete(folder, recursive: true);
    }

    static string? Arm(WdmdWatchdog client) =>
        client.Prepare(Timing) ?? client.Feed(BootTimeProvider.Instance.GetElapsedTime(0) + Timing.Expiry);

    static async Task AssertDisarmedAsync(Socket client)
    {
        using var reader = new StreamReader(new NetworkStream(client));
        Assert.Equal("V", (await reader.ReadToEndAsync().WaitAsync(Hang.Limit)).TrimStart('\0'));
    }

    WdmdWatchdog Client(WdmdDaemon daemon, string name) =>
        new(daemon.SocketPath, name, BootTimeProvider.Instance, NullLogger.Instance) { Kept = new(folder, name, NullLogger.Instance) };
}
