using Microsoft.Extensions.Logging;

namespace OvirtSpm.Node.Mesh;

/// <summary>Tells the operator when messages do not reach an SPM that is running and reachable, as behind a firewall.</summary>
/// <param name="nameOf">The display name of a host id.</param>
sealed class MessageOutage(IMeshDirectory directory, Func<int, string> nameOf, ILogger log)
{
    /// <summary>Longer than the last host of a large pool waits for its turn to connect, and for one more attempt.</summary>
    public static readonly TimeSpan Delay = TimeSpan.FromSeconds(90);

    (Peer Spm, TimeSpan Since)? outage;

    /// <summary>Null until the outage has lasted for <see cref="Delay"/>.</summary>
    public string? Problem { get; private set; }

    /// <param name="spm">Null while messages reach the SPM, and while its API port does not answer either.</param>
    /// <param name="ownPort">This host's port for messages.</param>
    public void Step(TimeSpan now, Peer? spm, int ownPort)
    {
        if (spm is null)
        {
            Forget();
            return;
        }
        if (outage?.Spm != spm)
        {
            (outage, Problem) = ((spm, now), null);
        }
        var lasted = now - outage.Value.Since;
        // The kernel of a frozen SPM accepts connections, too.
        if (Problem is null && lasted >= Delay && directory.HasRenewedWithin(spm.HostGeneration, lasted))
        {
            var ports = ownPort == spm.Port ? $"port {spm.Port}" : $"ports {spm.Port} and {ownPort}";
            Problem = $"messages do not reach the SPM, {nameOf(spm.HostGeneration.Host)}, although its API port answers. Requests use HTTP "
                + $"instead, so disks still grow. Check that the firewalls allow TCP {ports} between the hosts";
            log.Warn(Problem);
        }
    }

    public void Forget() => (outage, Problem) = (null, null);
}
