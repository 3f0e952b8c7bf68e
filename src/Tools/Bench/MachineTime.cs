using System.Globalization;

namespace OvirtSpm.Tools.Bench;

/// <summary>The ticks of all CPUs since boot.</summary>
/// <param name="Stolen">Steal time: ticks during which a virtual CPU was runnable but the hypervisor did not run it.</param>
readonly record struct MachineTime(long All, long Stolen)
{
    public static MachineTime Now() => Parse(File.ReadLines("/proc/stat").First());

    /// <param name="line">
    /// <c>cpu user nice system idle iowait irq softirq steal</c>. Later fields are already included in these; see proc_stat(5).
    /// </param>
    public static MachineTime Parse(string line)
    {
        long[] ticks = [.. line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1..9].Select(word => long.Parse(word, CultureInfo.InvariantCulture))];
        return new(ticks.Sum(), ticks[^1]);
    }

    public double StolenPercentSince(MachineTime before) => 100.0 * (Stolen - before.Stolen) / Math.Max(1, All - before.All);
}
