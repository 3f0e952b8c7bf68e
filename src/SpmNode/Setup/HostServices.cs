using OvirtSpm.Node.Setup;
using OvirtSpm.SpmNode.Settings;

namespace OvirtSpm.SpmNode.Setup;

/// <summary>Starts and stops the services of a host's domains. Without systemd it lists the steps for the user instead.</summary>
sealed class HostServices
{
    public const string Gateway = "spm-gateway";

    public bool HasUnits { get; } = HostDomains.FileOf(DomainSet.First) == NodeSettings.DefaultFile && NodeUnit.Exists(Gateway);

    /// <summary>What is left for the user to do.</summary>
    public List<string> Steps { get; } = [];

    /// <summary>Keeps a second attach or detach from choosing the same port, or the same domain.</summary>
    public static FileStream Lock()
    {
        _ = HostDomains.Read().Home;
        try
        {
            return LockFile.Take(Path.Combine(HostDomains.Folder, ".lock"));
        }
        catch (IOException busy)
        {
            throw Refusal.Conflict($"the domains of this host cannot be changed now: {busy.Message} Is another attach or detach running?");
        }
    }

    /// <summary>Enables and starts a domain's node and waits for it to join. Without systemd, only lists the step.</summary>
    public void Start(HostDomain domain)
    {
        Run(domain.Unit, ["enable", "--now"], $"Start: spm node --config {Shell.Word(domain.File)}");
        if (HasUnits)
        {
            NodeUnit.AwaitJoin(domain.Unit);
        }
    }

    /// <summary>Starts a node without waiting for it to join, because other hosts need the gateway in the meantime.</summary>
    public void Resume(HostDomain domain) => Run(domain.Unit, ["start", "--no-block"], "Start: "
        + $"spm node --config {Shell.Word(domain.File)}");

    public void Stop(HostDomain domain) => Run(domain.Unit, ["stop"], $"Stop the node of '{domain.Name}'");

    public void Run(string unit, string[] command, string? byHand = null)
    {
        if (HasUnits)
        {
            Console.Error.WriteLine($"spm: systemctl {string.Join(' ', command)} {Shell.Word(unit)}");
            NodeUnit.Control(unit, command);
        }
        else if (byHand is not null)
        {
            Steps.Add(byHand);
        }
    }
}
