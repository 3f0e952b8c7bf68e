using System.ComponentModel;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Node.Setup;

/// <summary>The node as a service of systemd, where the package brought one.</summary>
static class NodeUnit
{
    const string Name = "spm-node.service";

    /// <summary>systemd runs here and knows it.</summary>
    public static bool IsThere => Exists(Name);

    public static bool Exists(string unit) => Directory.Exists("/run/systemd/system") && Run("cat", unit).ExitCode == 0;

    /// <summary>Starts it now and at every boot; returns when the node holds its host id.</summary>
    /// <exception cref="Refusal">It does not start.</exception>
    public static void Start(string unit = Name) => Control(unit, "enable", "--now");

    /// <exception cref="Refusal">systemctl failed.</exception>
    public static void Control(string unit, params string[] command)
    {
        if (Run([.. command, unit]) is { ExitCode: not 0, Errors: var why })
        {
            throw Refusal.Unavailable($"'systemctl {string.Join(' ', command)} {unit}' failed: {why.Trim()} See 'journalctl -u {unit}' "
                + "for the cause. Fix it, in the settings if necessary, then run that systemctl command again.");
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
