using System.Globalization;
using System.Text;

namespace OvirtSpm.Linux.Processes;

/// <summary>Identifies a process within one boot by pid and start time, since pids are reused.</summary>
/// <param name="StartTicks">Field 22 of /proc/PID/stat: clock ticks from boot to the process' start.</param>
readonly record struct ProcessIdentity(int Pid, ulong StartTicks)
{
    public static ProcessIdentity Own => Of(Environment.ProcessId) ?? throw new InvalidOperationException("/proc does not show this process");

    /// <returns>Null when there is no such process, or only the zombie of one.</returns>
    public static ProcessIdentity? Of(int pid)
    {
        try
        {
            var stat = File.ReadAllText($"/proc/{pid}/stat");
            // The command name in parentheses may itself contain spaces and parentheses, so parse from the last ')'.
            var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
            return fields[0] is "Z" or "X" ? null : new(pid, ulong.Parse(fields[19], CultureInfo.InvariantCulture));
        }
        catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    public static ProcessIdentity? TryParse(string text)
    {
        var fields = text.Split(' ', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        return fields.Length >= 2
            && int.TryParse(fields[0], CultureInfo.InvariantCulture, out var pid) && pid > 0
            && ulong.TryParse(fields[1], CultureInfo.InvariantCulture, out var start)
            ? new(pid, start) : null;
    }

    public bool IsAlive => Of(Pid) == this;

    /// <summary>Sends a signal through a pidfd, so that it cannot reach another process that has reused the pid.</summary>
    /// <param name="proof">An optional further check of the pid, called once the pidfd is open.</param>
    /// <returns>False if the process has exited, <paramref name="proof"/> returned false, or the signal could not be sent.</returns>
    public bool Signal(int signal, Func<int, bool>? proof = null)
    {
        var descriptor = (int)Native.syscall(Native.PidfdOpen, Pid, 0, 0, 0);
        if (descriptor < 0)
        {
            return false;
        }
        try
        {
            // Check after opening the pidfd: if the identity still matches, the pidfd refers to this process.
            return IsAlive && proof?.Invoke(Pid) != false && Native.syscall(Native.PidfdSendSignal, descriptor, signal, 0, 0) == 0;
        }
        finally
        {
            _ = Native.close(descriptor);
        }
    }

    /// <summary>Whether a process was started with this environment variable at this value.</summary>
    public static bool WasStartedWith(int pid, string name, string value)
    {
        try
        {
            var wanted = Encoding.UTF8.GetBytes($"{name}={value}");
            var environment = File.ReadAllBytes($"/proc/{pid}/environ").AsSpan();
            foreach (var range in environment.Split((byte)0))
            {
                if (environment[range].SequenceEqual(wanted))
                {
                    return true;
                }
            }
            return false;
        }
        catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Pid} {StartTicks}");
}
