using System.Globalization;
using System.Text;

namespace OvirtSpm.Qemu;

/// <summary>Runs one qemu-img to its end.</summary>
static class QemuCommand
{
    /// <summary>128 and SIGINT.</summary>
    const int Interrupted = 128 + 2;

    /// <summary>What it prints on its standard output.</summary>
    /// <param name="alsoGood">An exit code that says no more than that something was found.</param>
    /// <param name="what">For people: what was being done to which volume.</param>
    /// <param name="directory">Where its sockets are.</param>
    /// <param name="makesFiles">As for <see cref="QemuProcess"/>.</param>
    public static async Task<string> RunAsync(
        string what, string directory, IEnumerable<string> arguments, IProgress<double>? progress, CancellationToken stop, int alsoGood = 0, bool makesFiles = false)
    {
        using var process = QemuProcess.Start("qemu-img", arguments, directory,
            "qemu-img is not installed; it is needed to create and modify the qcow2 images of thin volumes. "
            + "Install qemu-utils, or use raw volumes.", makesFiles: makesFiles);
        var complaint = process.StandardError.ReadToEndAsync(CancellationToken.None);
        var output = ReadAsync(process.StandardOutput, progress);
        await process.WaitOrKillAsync(stop);
        if (process.ExitCode == Interrupted)
        {
            // Ctrl-C reaches every program of a terminal, this one perhaps later.
            throw new OperationCanceledException($"{what} was interrupted");
        }
        return process.ExitCode == 0 || process.ExitCode == alsoGood
            ? await output
            : throw Refusal.Unavailable($"{what} failed in qemu-img: {(await complaint).Trim()}");
    }

    /// <summary>With -p it draws "    (12.34/100%)" and a carriage return, again and again.</summary>
    internal static async Task<string> ReadAsync(StreamReader reader, IProgress<double>? progress)
    {
        if (progress is null)
        {
            return await reader.ReadToEndAsync();
        }
        var text = new StringBuilder();
        var buffer = new char[256];
        while (await reader.ReadAsync(buffer) is > 0 and var read)
        {
            text.Append(buffer, 0, read);
            var drawn = text.ToString().TrimEnd('\r', '\n').Split('\r')[^1];
            if (drawn.IndexOf('(', StringComparison.Ordinal) is >= 0 and var from && drawn.IndexOf('/', from) is > 0 and var to
                && double.TryParse(drawn[(from + 1)..to], NumberStyles.Float, CultureInfo.InvariantCulture, out var percent))
            {
                progress.Report(percent / 100);
                text.Clear();
            }
        }
        return text.ToString();
    }
}
