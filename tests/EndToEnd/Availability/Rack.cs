using System.Diagnostics;
using System.Text.RegularExpressions;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.Tools.Bench;

namespace OvirtSpm.EndToEnd.Availability;

/// <summary>The two hosts of <c>rack.sh</c>, which can be powered off and on. The second is the first SPM.</summary>
sealed class Rack : IAsyncDisposable
{
    public const string ShortTimeouts = "--io-timeout 3 --watchdog-timeout 0";

    const string Script = "tests/EndToEnd/Availability/rack.sh";

    readonly string program;
    readonly Process power;
    readonly List<FuseLuns> views = [];

    Rack(string program)
    {
        this.program = program;
        (A, B, power) = (new(this, "hosta"), new(this, "hostb"), Start("serve"));
    }

    public string Folder { get; } = Directory.CreateDirectory($"/var/tmp/spm-rack-{Guid.NewGuid():N}").FullName;

    public RackHost A { get; }

    public RackHost B { get; }

    /// <param name="agent">The agent in the default fence file. With <c>fence_pacemaker</c>, the hosts run Pacemaker.</param>
    /// <param name="next">The kind of a second domain.</param>
    /// <param name="restarts">The hosts receive restarted guests.</param>
    /// <param name="kind">The kind of the first domain.</param>
    /// <param name="systemd">systemd runs the node, libvirtd and libvirt-guests.</param>
    /// <param name="separate">The hosts promise that their networks are separate.</param>
    /// <param name="paths">Each host has its own view of the first LUN, which can fail.</param>
    /// <param name="program">Creates the domains, and is installed on the hosts at each boot; by default the one under test.</param>
    public static async Task<Rack> StartAsync(
        string? agent, string options = ShortTimeouts, string? next = null, bool restarts = false, string kind = "block",
        bool systemd = false, bool separate = false, bool paths = false, string? program = null)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "simulated machines need root, for namespaces of their own");
        foreach (var tool in new[] { "libvirtd", "virsh", "qemu-system-x86_64", "curl", "swtpm_setup", "corosync", "crm", "chattr" })
        {
            Assert.SkipUnless(CliTool.Exists(tool), $"{tool} is not installed; './spm test libvirt' installs it as root on Debian");
        }
        var rack = new Rack(program ?? CliSpm.Program);
        try
        {
            rack.SetFlag("restarts", restarts);
            rack.SetFlag("systemd", systemd);
            rack.SetFlag("separate", separate);
            await rack.BootAsync(agent, options.Split(' ', StringSplitOptions.RemoveEmptyEntries), kind, next, paths);
            return rack;
        }
        catch
        {
            await rack.DisposeAsync();
            throw;
        }
    }

    /// <summary>Polls slowly, and allows for a failover at the default timeouts.</summary>
    public static async Task UntilAsync(string what, Func<Task<bool>> holds)
    {
        for (var waited = Stopwatch.StartNew(); !await holds(); await Task.Delay(500))
        {
            Assert.True(waited.Elapsed < 2 * Hang.Limit, $"timed out waiting until {what}");
        }
    }

    /// <summary>What the fence agents were asked, such as <c>status hosta</c>.</summary>
    public string[] AgentActions => File.Exists($"{Folder}/actions") ? File.ReadAllLines($"{Folder}/actions") : [];

    /// <summary>R58, R60: waits until a host beats, and the other one has had the time to read that and to ask its agent.</summary>
    public async Task WitnessedAsync(RackHost host)
    {
        await UntilAsync($"{host.Name} is witnessed", () => Task.FromResult(AgentActions.Contains($"status {host.Name}")));
        await Task.Delay(TimeSpan.FromSeconds(15));
    }

    public void SetFlag(string file, bool isSet = true)
    {
        File.WriteAllText($"{Folder}/{file}", "");
        if (!isSet)
        {
            File.Delete($"{Folder}/{file}");
        }
    }

    public async Task<CliResult> RunAsync(params string[] words)
    {
        var watch = Stopwatch.StartNew();
        using var process = Start(words);
        process.StandardInput.Close();
        var (output, error) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        return new CliResult(string.Join(' ', words), process.ExitCode, await output, await error, watch.Elapsed);
    }

    public async Task DoAsync(params string[] words) => (await RunAsync(words)).Succeeded();

    /// <summary>Runs the manual's recipe for a running guest. The hosts have no SSH, so they migrate over TCP.</summary>
    /// <param name="forcesStop">The guest ignores ACPI, so Pacemaker would otherwise wait for the whole timeout.</param>
    public async Task ManageAsync(CountingGuest guest, bool forcesStop = true)
    {
        var block = ManualSection.Script("guides/pacemaker.md", "Hand a guest to Pacemaker");
        var recipe = Regex.Replace(block, @"\bdb\b", guest.Name)
            .Replace("migration_transport=ssh", $"migration_transport=tcp force_stop={(forcesStop ? "true" : "false")}")
            .Replace("spm doctor", "{ spm doctor || true; } | grep '^ok  *pacemaker'");
        await B.UntilAsync($"test -e /var/lib/spm/guests/{guest.Name}.xml");
        await A.UntilAsync("crm_mon -1 | grep 'Online:.*hosta hostb'");
        await A.DoAsync($"""
            cibadmin --replace --scope resources --xml-text "<resources><primitive id='power' class='stonith' type='fence_rack'>
            <instance_attributes id='p'><nvpair id='hosts' name='pcmk_host_list' value='hosta,hostb'/>
            <nvpair id='delays' name='pcmk_delay_base' value='hosta:0s;hostb:5s'/></instance_attributes></primitive></resources>"
            {recipe}
            """);
        await SettledAsync(guest, A);
    }

    /// <summary>Waits until both hosts are back in the pool and the cluster, and Pacemaker has nothing left to do.</summary>
    public async Task SettledAsync(CountingGuest guest, RackHost host)
    {
        await Task.WhenAll(A.ReadyAsync(), B.ReadyAsync());
        await host.UntilAsync($"crm_mon -1 | grep 'Online:.*hosta hostb'; crm_mon -1 | grep '{guest.Name}.*Started {host.Name}'");
        await host.DoAsync("crm_resource --wait --timeout 180s");
    }

    public async ValueTask DisposeAsync()
    {
        power.StandardInput.Close();
        await power.WaitForExitAsync();
        power.Dispose();
        views.ForEach(view => view.Dispose());
        foreach (var log in new[] { A, B }.SelectMany(host => "boot node pacemaker/pacemaker".Split(' ')
            .Select(name => $"{Folder}/{host.Name}/log/{name}.log")).Where(File.Exists))
        {
            var lines = File.ReadLines(log).Where(line => !line.StartsWith("{\"audit", StringComparison.Ordinal)
                && (!log.Contains("pacemaker", StringComparison.Ordinal) || line.Contains("notice: Result of", StringComparison.Ordinal)
                    || line.Contains("spm:", StringComparison.Ordinal) || line.Contains("notice: Operation", StringComparison.Ordinal)));
            TestContext.Current.TestOutputHelper?.WriteLine($"--- {log}\n{string.Join('\n', lines.TakeLast(40))}");
        }
        await DoAsync("remove");
    }

    public Process Start(params string[] words) => Process.Start(new ProcessStartInfo(Clone.At(Script), words)
    {
        RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        Environment = { ["RACK"] = Folder, ["SPM"] = program },
    })!;

    async Task BootAsync(string? agent, string[] options, string kind, string? next, bool paths)
    {
        SetFlag("cluster", agent == "fence_pacemaker");
        await DoAsync(["create", "main", kind, .. options]);
        await (next is null ? Task.CompletedTask : DoAsync(["create", "next", next, .. options]));
        foreach (var host in new[] { B, A })
        {
            if (paths)
            {
                views.Add(new FuseLuns($"{Folder}/{host.Name}/paths", [$"{Folder}/main"], host.Serve, isAsync: false));
            }
            await DoAsync("install_host", host.Name);
            await host.PowerAsync("on");
        }
        foreach (var host in new[] { B, A })
        {
            await host.ReadyAsync();
            await host.DoAsync(agent is null ? "true" : $"umask 077; echo agent={agent} >/etc/spm/fence/default");
        }
        await B.BecomeSpmAsync();
    }
}
