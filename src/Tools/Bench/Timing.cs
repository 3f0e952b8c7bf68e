using System.Diagnostics;

namespace OvirtSpm.Tools.Bench;

static class Timing
{
    public static async Task<double> MillisecondsAsync(Func<Task> work)
    {
        var began = Stopwatch.GetTimestamp();
        await work();
        return Stopwatch.GetElapsedTime(began).TotalMilliseconds;
    }

    /// <summary>Runs the work several times, one after another.</summary>
    public static async Task<List<double>> MillisecondsAsync(int rounds, Func<Task> work)
    {
        List<double> times = [];
        while (times.Count < rounds)
        {
            times.Add(await MillisecondsAsync(work));
        }
        return times;
    }
}
