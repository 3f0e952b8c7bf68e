using System.ComponentModel;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Node.Setup;

/// <summary>Controls the node's systemd unit, if the package has installed one.</summary>
static class NodeUnit
{
    const string Name = "spm-node.service";

    /// <summary>systemd is running, and the unit is installed.</summary>
    public static bool IsThere => Exists(Name);

    /// <summary>The unit runs, and starts at every boot.</summary>
    public static bool IsStarted => Run("is-enabled", Name).ExitCode == 0 && Run("is-active", Name).ExitCode == 0;

    /// <summary>The whole host is shutting down or rebooting.</summary>
    public static bool IsHostStopping() =>
        ProcessRunner.Find("systemctl") is not null && Run("is-system-running").Output.Trim() == "stopping";

    public static bool Exists(string unit) => Directory.Exists("/run/systemd/system") && Run("cat", unit).ExitCode == 0;

    /// <summary>Enables and starts the unit, and returns when the node holds its host id.</summary>
    /// <exception cref="Refusal">The unit failed to start, or the node exited before it had joined.</exception>
    public static void Start(string unit = Name)
    {
        Control(unit, "enable", "--now");
        AwaitJoin(unit);
    }

    /// <summary>A started unit may still be joining (R47). Its status line begins with the node's role.</summary>
    /// <exception cref="Refusal">The node has exited.</exception>
    public static void AwaitJoin(string unit)
    {
        string Show(string property) => Run("show", "--value", "--property", property, unit).Output.Trim();
        var process = Show("InvocationID");
        while (Show("StatusText").Split(' ', ',', ';')[0] is "" or "waiting" or "joining")
        {
            if (Show("SubState") != "running" || Show("InvocationID") != process)
            {
                throw Refusal.Unavailable("the node exited before it had joined its pool. See "
                    + $"'journalctl -u {Shell.Word(unit)}' for the cause.");
            }
            Thread.Sleep(TimeSpan.FromSeconds(1));
        }
    }

    /// <summary>Adds settings to another package's unit.</summary>
    public static void Override(string unit, string settings)
    {
        File.WriteAllText($"{Directory.CreateDirectory($"/etc/systemd/system/{unit}.d").FullName}/ovirt-spm.conf", settings);
        Run("daemon-reload");
    }

    /// <exception cref="Refusal">systemctl failed.</exception>
    public static void Control(string unit, params string[] command)
    {
        if (Run([.. command, unit]) is { ExitCode: not 0, Errors: var why })
        {
            throw Refusal.Unavailable($"'systemctl {string.Join(' ', command)} {Shell.Word(unit)}' failed: {why.Trim()} See "
                + $"'journalctl -u {Shell.Word(unit)}' "
                + "for the cause. Fix it, in the settings if necessary, then run that systemctl command again.");
        }
    }

    static (int ExitCode, string Output, string Errors) Run(params string[] arguments)
    {
        try
        {
            return ProcessRunner.Start(["systemctl", .. arguments], null).CaptureAsync().GetAwaiter().GetResult();
        }
        catch (Win32Exception absent)
        {
            return (-1, "", absent.Message);
        }
    }
}
