using System.Text;

namespace OvirtSpm.Tools.Demo.Machines;

/// <summary>
/// Simulates a VM's workload with qemu-io and direct I/O: it reads its programs, and writes logs, temporary files and its home directory.
/// </summary>
static class MachineLoad
{
    /// <summary>The size of the template's data. Each MiB is filled with a distinct byte value.</summary>
    public const int TemplateMib = 160;

    const int Reads = 500, Logs = 120, Homes = 20, PieceKib = 64;

    /// <summary>
    /// All machines read from the same template, each starting at a different offset, then write their logs and read them back.
    /// </summary>
    static IEnumerable<string> Disk(int machine) =>
        Enumerable.Range(0, Reads).Select(number => (number * 37 + machine * 11) % (TemplateMib * 1024 / PieceKib))
            .Select(piece => $"read -P {Value(piece * PieceKib / 1024)} {piece * PieceKib}k {PieceKib}k")
            .Concat(Enumerable.Range(0, Logs).Select(number => $"write -P {machine + 1} {TemplateMib * 1024 + (number * PieceKib)}k {PieceKib}k"))
            .Concat(Enumerable.Range(0, Logs).Select(number => $"read -P {machine + 1} {TemplateMib * 1024 + (number * PieceKib)}k {PieceKib}k"));

    static int Value(int mib) => 1 + (mib * 7 % 250);

    public static Task WriteTemplateAsync(string image, CancellationToken stop) =>
        RunQemuIoAsync(image, "qcow2", Enumerable.Range(0, TemplateMib).Select(mib => $"write -P {Value(mib)} {mib}M 1M"), stop);

    /// <param name="home">A file on the shared storage, wherever the machine's own disk is.</param>
    /// <exception cref="Refusal">qemu-io failed, or read back wrong data.</exception>
    public static async Task RunAsync(int machine, string disk, string format, string home, CancellationToken stop)
    {
        await RunQemuIoAsync(disk, format, Disk(machine), stop);
        await RunQemuIoAsync(
            home, "raw", Enumerable.Range(0, Homes).Select(number => $"write -P 9 {number * PieceKib}k {PieceKib}k"), stop);
    }

    static async Task RunQemuIoAsync(string image, string format, IEnumerable<string> commands, CancellationToken stop)
    {
        using var parent = new ProcessRunner.Parent("demo load");
        using var process = await parent.StartAsync(
            ["--", "qemu-io", "-t", "none", "-f", format, image], "qemu-io could outlive the demo", "", keepInputOpen: true);
        var output = new StringBuilder();
        var reading = Task.WhenAll(CollectAsync(process.StandardOutput, output), CollectAsync(process.StandardError, output));
        await process.StandardInput.WriteAsync(string.Concat(commands.Select(command => command + "\n").Append("quit\n")).AsMemory(), stop);
        process.StandardInput.Close();
        await process.WaitForExitAsync(stop);
        await reading;
        if (output.ToString() is var text && (process.ExitCode != 0 || text.Contains("failed", StringComparison.OrdinalIgnoreCase)))
        {
            throw Refusal.Damaged($"qemu-io on {image}: {text.Split('\n').FirstOrDefault(line => line.Contains("failed", StringComparison.OrdinalIgnoreCase)) ?? text.Trim()}");
        }
    }

    static async Task CollectAsync(StreamReader from, StringBuilder into)
    {
        while (await from.ReadLineAsync() is { } line)
        {
            if (!line.Contains("bytes at offset", StringComparison.Ordinal) && !line.Contains("ops;", StringComparison.Ordinal))
            {
                lock (into)
                {
                    into.AppendLine(line);
                }
            }
        }
    }
}
