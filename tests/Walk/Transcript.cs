using System.Diagnostics;

namespace OvirtSpm.Walk;

/// <summary>Records every command, error and injected failure in <c>commands.log</c>.</summary>
static class Transcript
{
    static readonly Stopwatch clock = Stopwatch.StartNew();
    static readonly List<string> step = [];

    public static TimeSpan Elapsed => clock.Elapsed;

    /// <summary>Without repeated lines.</summary>
    public static string CurrentStep
    {
        get
        {
            lock (step)
            {
                return string.Join('\n', step.Distinct().Take(60).Select(line => $"    {line}"));
            }
        }
    }

    public static void BeginStep(string title)
    {
        lock (step)
        {
            Console.WriteLine($"{title}, at {Elapsed.TotalSeconds:0} s");
            Add($"== {title}");
            step.Clear();
        }
    }

    public static void Add(string line)
    {
        lock (step)
        {
            step.Add(line);
            File.AppendAllText("commands.log", $"{DateTime.UtcNow:HH:mm:ss.fff} {line}\n");
        }
    }
}
