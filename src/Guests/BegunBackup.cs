using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests;

/// <summary>An automatic backup that has not reported its end.</summary>
/// <param name="Process">Null if the node could not see the command's process, as when it runs on another machine.</param>
sealed record BegunBackup(string Selection, string Directory, string? Process, DateTimeOffset Began)
{
    /// <summary>The form of <see cref="BackupStart.Process"/>, for this process.</summary>
    public static string OwnProcess => Describe(ProcessIdentity.Own);

    public static BegunBackup Of(BackupStart start, DateTimeOffset now) =>
        new(start.Selection, start.Directory, start.Process is { } process && IsRunning(process) ? process : null, now);

    /// <returns>Null while the run may still succeed.</returns>
    public string? Failure(DateTimeOffset now)
    {
        var run = $"the run that began at {Began.UtcDateTime:yyyy-MM-dd HH:mm} UTC";
        if (Process is not null && !IsRunning(Process))
        {
            return $"{run} has reported no result. It was interrupted, or its host was reset.";
        }
        return now - Began > BackupRunReply.Period ? $"{run} has not completed." : null;
    }

    static string Describe(ProcessIdentity process) => $"{process} {OwnDirectory.BootId()}";

    static bool IsRunning(string process) => ProcessIdentity.TryParse(process) is { IsAlive: true } found && Describe(found) == process;
}
