using System.Globalization;

namespace OvirtSpm.Tools.Bench;

/// <summary>Ticks of all processors since the machine started.</summary>
/// <param name="Stolen">A virtual machine had work, and its hypervisor did not let it run.</param>
readonly record struct MachineTime(long All, long Stolen)
{
    public static MachineTime Now() => Parse(File.ReadLines("/proc/stat").First());

    /// <param name="line"><c>cpu user nice system idle iowait irq softirq steal</c>; what follows is counted in these already. Source: proc_stat(5).</param>
    public static MachineTime Parse(string line)
    {
        long[] ticks = [.. line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1..9].Select(word => long.Parse(word, CultureInfo.InvariantCulture))];
        return new(ticks.Sum(), ticks[^1]);
    }

    public double StolenPercentSince(MachineTime before) => 100.0 * (Stolen - before.Stolen) / Math.Max(1, All - before.All);
}
