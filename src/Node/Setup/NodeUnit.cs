using System.ComponentModel;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Node.Setup;

/// <summary>The node as a service of systemd, where the package brought one.</summary>
static class NodeUnit
{
    const string Name = "spm-node.service";

    /// <summary>systemd runs here and knows it.</summary>
    public static bool IsThere => Directory.Exists("/run/systemd/system") && Run("cat", Name).ExitCode == 0;

    /// <summary>Starts it now and at every boot; returns when the node holds its host id.</summary>
    /// <exception cref="Refusal">It does not start.</exception>
    public static void Start()
    {
        if (Run("enable", "--now", Name) is { ExitCode: not 0, Errors: var why })
        {
            throw Refusal.Unavailable($"the node failed to start: {why.Trim()} See 'journalctl -u spm-node' for the cause. Fix it, in the "
                + "settings if necessary, then run 'systemctl restart spm-node'.");
        }
    }

    static (int ExitCode, string Errors) Run(params string[] arguments)
    {
        try
        {
            var (code, _, errors) = ProcessRunner.Start(["systemctl", .. arguments], null).CaptureAsync().GetAwaiter().GetResult();
            return (code, errors);
        }
        catch (Win32Exception absent)
        {
            return (-1, absent.Message);
        }
    }
}
