namespace OvirtSpm.Tests.Shared;

/// <summary>When a test gives up waiting. The limit only ends a hang: it is far above what the slowest busy machine needs.</summary>
static class Hang
{
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);

    /// <summary>Tells a failure under overload from one on an idle machine.</summary>
    public static string Load()
    {
        var averages = File.ReadAllText("/proc/loadavg").Split(' ')[..3];
        return $"the load average is {string.Join(", ", averages)} on {Environment.ProcessorCount} cores";
    }

    /// <summary>The load, and each process with its state and the kernel function in which it waits.</summary>
    /// <param name="proc">The proc file system of the namespace whose processes are wanted.</param>
    public static string Describe(string proc = "/proc")
    {
        List<string> lines = [$"{Load()}, with these processes:"];
        foreach (var process in Directory.GetDirectories(proc).Where(path => Path.GetFileName(path).All(char.IsAsciiDigit)))
        {
            try
            {
                var command = File.ReadAllText($"{process}/cmdline").Replace('\0', ' ').ReplaceLineEndings(" ");
                var state = File.ReadAllText($"{process}/stat").Split(") ")[^1][0];
                if (command.Length > 0)
                {
                    var shortened = command[..Math.Min(command.Length, 160)];
                    lines.Add($"{Path.GetFileName(process)} {state} {File.ReadAllText($"{process}/wchan")}: {shortened}");
                }
            }
            catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
            {
                // The process has exited, or belongs to another user.
            }
        }
        return string.Join('\n', lines);
    }
}
