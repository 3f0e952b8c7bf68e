using OvirtSpm.Leases;
using OvirtSpm.Linux;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>How long this host's marked guests would be down after its power cut and after its hang, and what would shorten that.</summary>
/// <remarks>The waits follow from the rules. <c>Restart_times</c> measures the seconds for the agents and the start.</remarks>
static class RestartTimeCheck
{
    const string Place = "restarts";

    public static async Task<IReadOnlyList<Finding>> RunAsync(NodeOptions options, NodeClient node) =>
        await EstimateAsync(options, node) is { } times ? [WithOwnSetting(times, options.RestartGuests)] : [];

    /// <summary>The times hold only if a host restarts guests, which none does in a pool whose first host has joined it.</summary>
    public static Finding WithOwnSetting(Finding times, bool restartsGuests) => restartsGuests ? times
        : Finding.Fine(Place, $"{times.Text}. Only hosts with \"restartGuests\": true restart guests, and this host lacks that setting");

    static async Task<Finding?> EstimateAsync(NodeOptions options, NodeClient node)
    {
        // PoolCheck reports an unreachable node.
        var domain = await Refusal.OrNullAsync(() => node.AskAsync(new GetDomainRequest()));
        if (domain?.Kind == "block")
        {
            return HasAgents(options) is { } canFence ? OnLun(domain.IoTimeoutSeconds, canFence, options.SeparateNetworks) : null;
        }
        if (domain?.Kind == "file" && Directory.Exists(domain.Lun) && ShareMount.Of(domain.Lun).ReadLeaseSeconds() is { } lease)
        {
            return OnNfs(domain.Lun, domain.IoTimeoutSeconds, domain.WatchdogTimeoutSeconds, lease);
        }
        return null;
    }

    public static Finding OnLun(int ioSeconds, bool canFence, bool hasSeparateNetworks)
    {
        if (!canFence)
        {
            return Finding.Fine(Place, "after a power cut or a hang, marked guests wait for 'spm host confirm-dead'. With fence agents "
                + $"on every host, they restart about {ioSeconds + 5} s after a power cut");
        }
        var (shortWait, longWait) = ((3 * ioSeconds / 2) + 15, (17 * ioSeconds / 2) + 22);
        var expected = Expected(ioSeconds + 5, hasSeparateNetworks ? shortWait : longWait);
        if (hasSeparateNetworks)
        {
            return Finding.Fine(Place, $"{expected}, because its networks are separate");
        }
        return Finding.Fine(Place, $"{expected}. If no single failure can cut it off from both the LUN and the other hosts, "
            + $"\"separateNetworks\": true shortens that to {shortWait} s");
    }

    public static Finding OnNfs(string path, int ioSeconds, int watchdogSeconds, int leaseSeconds)
    {
        const int ShortLease = 20;

        // The host must be dead, and the server must have revoked its locks.
        int Seconds(int io, int lease) => Math.Max((9 * io) + watchdogSeconds + 14, lease + 12);

        var (now, lease) = (Seconds(ioSeconds, leaseSeconds), Math.Min(leaseSeconds, ShortLease));
        var io = Math.Min(ioSeconds, LeaseTiming.IoSecondsForNfs(lease));
        List<string> steps = [];
        if (lease < leaseSeconds)
        {
            steps.Add($"lower the server's lease time from {leaseSeconds} s to {lease} s");
        }
        if (io < ioSeconds)
        {
            steps.Add($"stop all nodes and run 'spm domain set --domain {Shell.Word(path)} --io-timeout {Shell.Word(io)}'");
        }
        var advice = steps is [] ? "" : $". To shorten that to {Seconds(io, lease)} s, {string.Join(", then ", steps)}";
        return Finding.Fine(Place, $"marked guests of this host restart about {now} s after a power cut or a hang{advice}");
    }

    /// <returns>Null if the files cannot be read, which <see cref="FenceCheck"/> reports.</returns>
    static bool? HasAgents(NodeOptions options)
    {
        try
        {
            var agents = ThisHost.FenceAgents(options.FenceDirectory);
            return agents.Hosts is not [] || agents.Has(FenceAgents.DefaultFile);
        }
        catch (UnauthorizedAccessException)
        {
            return null;
        }
    }

    static string Expected(int powerCut, int hang) =>
        $"marked guests of this host restart about {powerCut} s after a power cut, and {hang} s after a hang";
}
