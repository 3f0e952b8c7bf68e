using System.Text.Json;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Machines;

/// <summary>A simulated machine with several domains. It has no systemd, so this starts what the units would.</summary>
sealed class DomainHost(SimulatedMachine machine, string folder)
{
    /// <summary>A busy test machine is no hanging domain.</summary>
    public const string Patient = "export SPM_DOMAIN_TIMEOUT=120";

    public string Name => machine.Name;

    public static string Pid(string process) => $"$(cat /run/{(process == "main" ? "node" : process)}.pid)";

    public Task<CliResult> TypeAsync(string line) =>
        machine.TypeAsync($"{Patient} LIBVIRT_DEFAULT_URI=qemu:///system; unset http_proxy; set -e\n{line}");

    public async Task<string> DoAsync(string line) => (await TypeAsync(line)).Succeeded().Output.Trim();

    public async Task<JsonElement> JsonAsync(string line) => (await TypeAsync(line)).Succeeded().Json;

    public async Task RefusedAsync(string line, params string[] words) => (await TypeAsync(line)).Failed(words);

    /// <param name="processes">Names of domains, or <c>gateway</c>.</param>
    public Task StartAsync(params string[] processes) => DoAsync(string.Join('\n', processes.Select(name =>
        $"SPM__WARMUP=false SPM__SLEEP=none spm {name switch
        {
            "gateway" => name,
            "main" => "node",
            _ => $"node --config /etc/spm/domains/{name}.json",
        }} >>{folder}/{Name}.log 2>&1 </dev/null & echo $! >/run/{(name == "main" ? "node" : name)}.pid")));

    public Task KillAsync(string process, string signal = "KILL") =>
        DoAsync($"pid={Pid(process)}; kill -{signal} $pid || true; while [ -e /proc/$pid ]; do sleep 0.02; done");

    /// <summary>Until each domain has an SPM, and its node here knows the keys of this many hosts.</summary>
    public Task ReadyAsync(string address, int hosts = 2) => NodeCluster.WaitAsync($"the domains of {Name} are ready", async () =>
    {
        var get = $"curl -fsS {address}:7400/v1/pool";
        var replies = await TypeAsync($"echo [; {get}/status; echo ,; {get}/hosts; echo ]");
        return replies.ExitCode == 0 && replies.Json[0].EnumerateArray().Zip(replies.Json[1].EnumerateArray()).All(pair =>
            pair.First.TryGetProperty("reply", out var status) && pair.Second.TryGetProperty("reply", out var known)
            && status.GetProperty("leaseMarginSeconds").GetDouble() > 0 && status.TryGetProperty("leaderUrl", out _)
            && $"{status.GetProperty("role")}" is "leading" or "following"
            && ($"{status.GetProperty("kind")}" == "btrfs" || known.EnumerateArray().Count(IsMember) == hosts));
    });

    static bool IsMember(JsonElement host) =>
        $"{host.GetProperty("state")}" == "live" && host.TryGetProperty("tls", out var tls) && $"{tls}" == "only";
}
