using System.Diagnostics;

namespace OvirtSpm.Linux.Processes;

/// <summary>Debug lines about child processes. Their input and environment, which carry passwords, are never logged.</summary>
static class ProcessLog
{
    public static void Started(Process process, string[] command) =>
        DiagnosticLog.Processes.Debug($"pid {process.Id} started: {string.Join(' ', command.Select(Shown))}");

    public static void Exited(Process process) => DiagnosticLog.Processes.Debug($"pid {process.Id} exited with code {process.ExitCode}");

    /// <summary>Only words, options and paths are shown: URLs, JSON and scripts may contain credentials.</summary>
    static string Shown(string argument) => argument.All(c => char.IsLetterOrDigit(c) || "-_./=,+%".Contains(c)) ? argument : "***";
}
