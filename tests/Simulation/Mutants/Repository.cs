using System.Diagnostics;

namespace OvirtSpm.Simulation.Mutants;

/// <summary>Runs the SDK that built these tests, and what it builds.</summary>
internal static class Repository
{
    public static string Dotnet { get; } = Environment.GetEnvironmentVariable("DOTNET_ROOT") is { Length: > 0 } home && File.Exists(Path.Combine(home, "dotnet"))
        ? Path.Combine(home, "dotnet")
        : "dotnet";

    /// <remarks>Without a time limit: the suite gets only the CPU time that the others leave.</remarks>
    /// <returns>Exit code and everything it wrote.</returns>
    public static (int ExitCode, string Output) Run(string program, IEnumerable<string> args, string directory)
    {
        var start = new ProcessStartInfo(program, args) { WorkingDirectory = directory, RedirectStandardOutput = true, RedirectStandardError = true };
        using var process = Process.Start(start)!;
        var (output, error) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        process.WaitForExit();
        return (process.ExitCode, output.Result + error.Result);
    }
}
