using System.Diagnostics;

namespace OvirtSpm.EndToEnd.Cli;

/// <summary>The program, called with the arguments that a user types.</summary>
static class CliSpm
{
    /// <summary>The copy beside these tests, which is compiled ahead.</summary>
    public static string Program { get; } = Path.Combine(AppContext.BaseDirectory, "spm");

    /// <summary>The package's native <c>spm</c>, which starts <see cref="Program"/> where it must; null if the suite has none.</summary>
    public static string? Native { get; } = Environment.GetEnvironmentVariable("SPM_NATIVE") is [_, ..] path ? path : null;

    public static Task<CliResult> RunAsync(params string[] arguments) => RunAsync(Hang.Limit, arguments);

    /// <summary>In this process where the command allows it.</summary>
    /// <exception cref="TimeoutException">It hangs; it was stopped.</exception>
    public static async Task<CliResult> RunAsync(TimeSpan patience, string[] arguments)
    {
        var (command, watch) = ("spm " + string.Join(' ', arguments), Stopwatch.StartNew());
        using var limit = new CancellationTokenSource(patience);
        try
        {
            var (code, output, error) = await (CliInProcess.CanRun(arguments)
                ? CliInProcess.RunAsync(arguments, limit.Token)
                : RunProcessAsync(arguments, limit.Token));
            limit.Token.ThrowIfCancellationRequested();
            return new CliResult(command, code, output, error, watch.Elapsed);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            throw new TimeoutException($"{command} did not end within {patience.TotalSeconds:0} s");
        }
    }

    static async Task<(int ExitCode, string Output, string Error)> RunProcessAsync(string[] arguments, CancellationToken stop)
    {
        using var process = Start(arguments);
        using var killing = stop.Register(() => process.Kill(entireProcessTree: true));
        var (output, error) = (process.StandardOutput.ReadToEndAsync(stop), process.StandardError.ReadToEndAsync(stop));
        await process.WaitForExitAsync(CancellationToken.None);
        return (process.ExitCode, await output, await error);
    }

    /// <summary>Runs it and ends it with SIGKILL, a time after the LUN shows what is waited for; not if it ends by itself before.</summary>
    /// <remarks>qemu-img, its child, finds its socket gone and ends.</remarks>
    public static async Task<bool> KillAsync(Func<bool> seen, TimeSpan delay, params string[] arguments)
    {
        using var process = Start(arguments);
        var error = process.StandardError.ReadToEndAsync();
        var output = process.StandardOutput.ReadToEndAsync();
        while (!process.HasExited && !seen())
        {
            await Task.Delay(2);
        }
        using var limit = new CancellationTokenSource(delay);
        var killed = false;
        try
        {
            await process.WaitForExitAsync(limit.Token);
        }
        catch (OperationCanceledException)
        {
            process.Kill();
            killed = true;
            await process.WaitForExitAsync();
        }
        Assert.True(killed || process.ExitCode == 0, await error + await output);
        return killed;
    }

    public static Process Start(params string[] arguments) => Start(new Dictionary<string, string>(), arguments);

    /// <param name="environment">What is set for it beside what is set for all.</param>
    public static Process Start(IReadOnlyDictionary<string, string> environment, string[] arguments)
    {
        Assert.True(File.Exists(Program), $"{Program} is not built");
        var start = new ProcessStartInfo(Program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        start.Environment.Remove("SPM_URL");
        foreach (var (name, value) in environment)
        {
            start.Environment[name] = value;
        }
        return Process.Start(start)!;
    }
}
