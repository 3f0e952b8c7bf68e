using System.Runtime.InteropServices;

namespace OvirtSpm.Linux.Processes;

/// <summary>Switches the runtime's tiered compilation off for a precompiled program that runs for months.</summary>
/// <remarks>
/// Tiered compilation counts the calls of every precompiled method in stubs, which took up to a fifth of an idle node's CPU time. A short command
/// starts faster with it, and the runtime reads the setting only at its start, so the process must replace itself.
/// </remarks>
static partial class TieredCompilation
{
    const string Variable = "DOTNET_TieredCompilation";

    static string SocketPattern => $"dotnet-diagnostic-{Environment.ProcessId}-*-socket";

    /// <summary>Returns only if the program is not precompiled, if the variable is already set, or if the kernel refuses.</summary>
    public static void RestartWithout()
    {
        if (!AppContext.TryGetSwitch("OvirtSpm.IsPrecompiled", out _) || Environment.GetEnvironmentVariable(Variable) is not null
            || setenv(Variable, "0", overwrite: 1) != 0)
        {
            return;
        }
        // The next runtime has the same process id, and could neither bind this socket nor remove it.
        var folder = Path.GetTempPath();
        foreach (var socket in Directory.Exists(folder) ? Directory.GetFiles(folder, SocketPattern, new EnumerationOptions()) : [])
        {
            _ = unlink(socket);
        }
        _ = ProcessImage.Replace(Environment.ProcessPath!);
    }

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int setenv(string name, string value, int overwrite);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int unlink(string path);
}
