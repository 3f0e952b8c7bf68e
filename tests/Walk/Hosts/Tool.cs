using System.Diagnostics;

namespace OvirtSpm.Walk.Hosts;

/// <summary>Child processes.</summary>
static class Tool
{
    public static Process Start(params string[] line) => Process.Start(
        new ProcessStartInfo(line[0], line[1..]) { RedirectStandardOutput = true, RedirectStandardError = true })!;

    public static (int ExitCode, string Output, string Errors) Finish(this Process process)
    {
        using var output = process.StandardOutput;
        using var errors = process.StandardError;
        var (errorText, outputText) = (errors.ReadToEndAsync(), output.ReadToEnd());
        process.WaitForExit();
        return (process.ExitCode, outputText.Trim(), errorText.Result.Trim());
    }

    public static string Run(params string[] line)
    {
        var (exitCode, output, errors) = Start(line).Finish();
        return exitCode == 0 ? output : throw new Retry($"{string.Join(' ', line)} exited with {exitCode}: {errors}");
    }

    public static string Shell(string script) => Run("sh", "-ec", script);

    public static void Signal(this Process? process, int signal)
    {
        if (process is { HasExited: false })
        {
            Libc.Kill(process.Id, signal);
        }
    }
}
