using System.Collections.Concurrent;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;

namespace OvirtSpm.Contracts;

/// <summary>Logs unexpected exceptions with their stack traces, and turns them into errors for clients.</summary>
static class Defects
{
    /// <summary>
    /// The error reason for a bug. It is not a <see cref="RefusalCode"/>, because released clients discard unknown codes.
    /// </summary>
    public const string Reason = "DEFECT";

    const long RepeatIntervalMilliseconds = 60_000;

    static readonly ConcurrentDictionary<(string Activity, Type Type, string? Trace), long> lastLogged = [];

    /// <summary>The error with which a request or task fails. A defect is logged.</summary>
    /// <param name="activity">What failed, with the id by which an operator finds it in the log.</param>
    public static Refusal RefusalOf(Exception failed, DiagnosticLog log, string activity)
    {
        if (IsExpected(failed))
        {
            return failed as Refusal ?? Refusal.Unavailable(failed.Message);
        }
        Log(failed, log, activity);
        return Refusal.Unavailable(
            $"a bug in this program stopped {activity}: {failed.GetType().Name}: {Secrets.Redact(failed.Message).TrimEnd('.')}. "
            + "It may have taken effect in part. Report it with the stack trace from the node's log.").Because(Reason);
    }

    /// <summary>For a handler that catches everything and continues. Logs only defects, and each at most once a minute.</summary>
    /// <param name="activity">What failed. Pass a constant, because it is part of the key by which repeats are recognized.</param>
    public static void Note(Exception failed, string activity)
    {
        // The libraries' own exception types report bad images and commands that QEMU rejected.
        if (IsExpected(failed) || failed.GetType().Namespace?.StartsWith(nameof(OvirtSpm), StringComparison.Ordinal) == true)
        {
            return;
        }
        var (key, now) = ((activity, failed.GetType(), failed.StackTrace), Environment.TickCount64);
        if (!lastLogged.TryGetValue(key, out var last) || now - last >= RepeatIntervalMilliseconds)
        {
            lastLogged[key] = now;
            Log(failed, DiagnosticLog.Node, activity);
        }
    }

    /// <summary>Applies <see cref="Note"/> to a task that is awaited late or never.</summary>
    /// <returns>The same task.</returns>
    public static Task NoteDefects(this Task work, string activity)
    {
        work.ContinueWith(
            failed => Note(failed.Exception!.GetBaseException(), activity), CancellationToken.None,
            TaskContinuationOptions.OnlyOnFaulted | TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        return work;
    }

    /// <summary>Logs any exception as a defect.</summary>
    public static void Log(Exception failed, DiagnosticLog log, string activity) =>
        log.Logger.Log(LogLevel.Error, default, $"{activity} failed unexpectedly", failed, static (text, _) => text);

    /// <summary>The filter for a handler that tolerates any failure but a bug. It includes cancellation.</summary>
    public static bool IsExpected(Exception failed) => failed
        is Refusal or IOException or OperationCanceledException or UnauthorizedAccessException or TimeoutException
        or SocketException or HttpRequestException or InvalidDataException;
}
