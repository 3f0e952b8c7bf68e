using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.RegularExpressions;

namespace OvirtSpm.Walk.Hosts;

/// <summary>Runs the program's commands, and tracks those in progress.</summary>
sealed partial class Clients(string program, TimeSpan ioTimeout)
{
    const int NoSpace = 12;

    readonly ConcurrentDictionary<Process, string> running = [];
    readonly ConcurrentQueue<TimeSpan> durations = [];
    TimeSpan mayFenceUntil;

    public bool MayFence => running.Values.Any(NeedsDisk().IsMatch) || Transcript.Elapsed < mayFenceUntil;

    public bool AreIdle => running.IsEmpty;

    public bool IsTransferring => running.Values.Any(Transfers().IsMatch);

    /// <summary>The median of the last successful commands.</summary>
    public TimeSpan TypicalDuration => durations.TakeLast(9).Order().ToList() is [_, ..] last ? last[last.Count / 2] : TimeSpan.Zero;

    /// <summary>Set when a command is refused for lack of space.</summary>
    public bool LacksSpace { get; set; }

    /// <returns>The standard output.</returns>
    public string Run(Host host, string line)
    {
        var words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var (started, process) = (Transcript.Elapsed, host.Start([program, .. words]));
        Transcript.Add($"{host}$ spm {running[process] = line = string.Join(' ', words)}");
        var (exitCode, output, errors) = process.Finish();
        if (exitCode != 0 && NeedsDisk().IsMatch(line))
        {
            // The request may outlive its client.
            mayFenceUntil = Transcript.Elapsed + 5 * ioTimeout;
        }
        running.TryRemove(process, out _);
        if (exitCode == 0)
        {
            durations.Enqueue(Transcript.Elapsed - started);
            return output;
        }
        var message = $"'{line}' on {host} exited with {exitCode}: {errors} {output}".ReplaceLineEndings(" ");
        Transcript.Add($"# {message}");
        Fault.Unless(!LogCheck.Defect().IsMatch(errors), message);
        LacksSpace |= exitCode == NoSpace || errors.Contains("reserve");
        throw new Retry(message);
    }

    public void Interrupt(int signal)
    {
        foreach (var (process, line) in running)
        {
            Transcript.Add($"# kill -{signal} '{line}'");
            process.Signal(signal);
        }
    }

    /// <summary>The requests that R38 allows to fence a host.</summary>
    [GeneratedRegex("^(host fence|snapshot|volume (activate|attach|handover|delete|merge|collapse|compact|resize|reduce|template))"
        + "|^disk (clone|snapshot|resize|compact|delete)|^template delete|--parent|--in-place")]
    private static partial Regex NeedsDisk();

    [GeneratedRegex("^(template add|volume (import|export|backup|restore|move)|disk (clone|move|export)|domain drain )|--from|--parent")]
    private static partial Regex Transfers();
}
