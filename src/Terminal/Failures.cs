namespace OvirtSpm.Terminal;

/// <summary>Reports a failed command: an error message, followed by a JSON object with --json, and an exit code.</summary>
static class Failures
{
    /// <summary>Error codes, in addition to <see cref="RefusalCode"/>, for failures that are not refusals.</summary>
    public const string Stopped = "Stopped", Defect = "Defect";

    /// <summary>
    /// The exit codes for SPM_EXIT_CODES=detailed. They avoid 1 and 2, and stay below those that <c>lease hold</c> reserves.
    /// </summary>
    static readonly Dictionary<string, int> detailed = new()
    {
        [nameof(RefusalCode.NotFound)] = 10, [nameof(RefusalCode.Conflict)] = 11, [nameof(RefusalCode.NoSpace)] = 12, [nameof(RefusalCode.Unavailable)] = 13,
        [nameof(RefusalCode.NotLeader)] = 14, [nameof(RefusalCode.OutcomeUnknown)] = 15, [nameof(RefusalCode.Damaged)] = 16, [nameof(RefusalCode.OutOfRange)] = 17,
        [Stopped] = 18, [Defect] = 19, [nameof(RefusalCode.Denied)] = 20, [nameof(RefusalCode.Unsupported)] = 21,
    };

    /// <summary>Per-command state, because several commands may run in one process.</summary>
    static readonly AsyncLocal<Mode?> current = new();

    /// <summary>Runs a command, and converts an exception to an error message and an exit code.</summary>
    public static async Task<int> GuardAsync(Func<Task<int>> verb)
    {
        try
        {
            return await verb();
        }
        catch (Refusal refusal)
        {
            var advice = current.Value?.WhenSilent is { } at && refusal.SilentNode?.OriginalString == at.Node ? $" {at.Advice}" : "";
            return Report(refusal.Message + advice, refusal.Code.ToString(), refusal.Reason, refusal.Host);
        }
        catch (OperationCanceledException stopped)
        {
            return Report(stopped is WorkCancelledException ? stopped.Message : "stopped.", Stopped);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            return Report(failed is UnauthorizedAccessException ? $"{failed.Message} Run this command as root." : failed.Message,
                nameof(RefusalCode.Unavailable));
        }
        catch (Exception broken) when (Environment.GetEnvironmentVariable("SPM_TRACE") is null)
        {
            // An unexpected exception is a bug and aborts the command. The stack trace is printed only if SPM_TRACE is set.
            return Report(
                $"internal error (a bug in this program): {broken.GetType().Name}: {broken.Message} Nothing more will be written. "
                + "Run the command again with SPM_TRACE=1 and report the output.",
                Defect);
        }
    }

    /// <summary>Resets the per-command state, and selects whether errors are also printed as JSON.</summary>
    public static void Begin(bool json) => current.Value = new Mode(json);

    /// <summary>Sets advice to append to the error if this node does not respond.</summary>
    public static void AdviseWhenSilent(string node, string advice) => current.Value?.WhenSilent = (node, advice);

    /// <summary>Sets advice to append to the error if the command fails with a conflict.</summary>
    public static void AdviseOnConflict(string advice) => current.Value?.OnConflict = advice;

    /// <param name="code">One of <see cref="RefusalCode"/>, <see cref="Stopped"/> or <see cref="Defect"/>.</param>
    /// <param name="reason">The machine-readable reason, as in <see cref="ErrorReply"/>.</param>
    /// <returns>The exit code.</returns>
    public static int Report(string message, string code, string? reason = null, string? host = null)
    {
        code = reason == Defects.Reason ? Defect : code;
        var mode = current.Value ?? new Mode(Json: false);
        if (code == nameof(RefusalCode.Conflict) && mode.OnConflict is { } advice)
        {
            message = $"{message} {advice}";
        }
        // Print the message with --json, too: existing scripts search for it.
        Console.Error.WriteLine($"spm: {PlainText.Indented(message)}");
        if (mode.Json)
        {
            Output.WriteJson(new ErrorReply(message, code, reason, host), Console.Error);
        }
        return ExitCode(code, Environment.GetEnvironmentVariable("SPM_EXIT_CODES"));
    }

    /// <param name="setting">The value of SPM_EXIT_CODES. Detailed codes are opt-in, because existing scripts may compare with 1.</param>
    internal static int ExitCode(string code, string? setting) =>
        code == nameof(RefusalCode.Invalid) ? 2 : setting == "detailed" ? detailed[code] : 1;

    sealed record Mode(bool Json)
    {
        public (string Node, string Advice)? WhenSilent { get; set; }

        public string? OnConflict { get; set; }
    }
}
