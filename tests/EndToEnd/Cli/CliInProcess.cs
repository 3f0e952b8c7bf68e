using System.Text;
using OvirtSpm.SpmNode.Cli;
using OvirtSpm.Terminal;

namespace OvirtSpm.EndToEnd.Cli;

/// <summary>Runs a command of <c>spm</c> in the test's process. A new process would spend a second of CPU time on starting.</summary>
static class CliInProcess
{
    static readonly AsyncLocal<StringBuilder?> output = new(), error = new();

    static CliInProcess()
    {
        Environment.SetEnvironmentVariable("SPM_URL", null);
        // Commands wait for devices on the pool's threads, and their leases must be renewed meanwhile.
        ThreadPool.SetMinThreads(32, 32);
        Console.SetOut(new Capture(output, Console.Out));
        Console.SetError(new Capture(error, Console.Error));
        PlainConsole.Use();
    }

    /// <summary>
    /// Not for commands that start the program again, handle signals or write bytes to stdout. Nor for those on a directory, which
    /// have the kernel kill their process when its lease expires.
    /// </summary>
    public static bool CanRun(string[] arguments) =>
        arguments is not (["node" or "demo" or "bench" or "init" or "join", ..] or ["lease", "hold", ..] or ["metadata", "dump", ..])
        && !arguments.Any(Directory.Exists);

    public static async Task<(int ExitCode, string Output, string Error)> RunAsync(string[] arguments, CancellationToken stop)
    {
        var (printed, warned) = (output.Value = new(), error.Value = new());
        var code = await Task.Run(() => SpmCommand.RunAsync(arguments, afterSignal: null, stop), stop).WaitAsync(stop);
        return (code, printed.ToString(), warned.ToString());
    }

    /// <summary>Gives each command its own text. The console's lock keeps writers apart.</summary>
    sealed class Capture(AsyncLocal<StringBuilder?> text, TextWriter otherwise) : TextWriter
    {
        public override Encoding Encoding => Encoding.UTF8;

        public override void Write(char value)
        {
            if (text.Value?.Append(value) is null)
            {
                otherwise.Write(value);
            }
        }
    }
}
