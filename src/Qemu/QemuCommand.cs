using System.Globalization;
using System.Text;

namespace OvirtSpm.Qemu;

/// <summary>Runs a qemu-img command to completion.</summary>
static class QemuCommand
{
    /// <summary>The exit code after SIGINT.</summary>
    const int Interrupted = 128 + 2;

    /// <summary>Runs qemu-img and returns its standard output.</summary>
    /// <param name="findings">The nonzero exit codes that report a finding rather than a failure.</param>
    /// <param name="what">The operation and the volume, for error messages.</param>
    /// <param name="directory">The working directory, which contains the sockets.</param>
    /// <param name="createsFiles">
    /// qemu-img creates files for the user, so it keeps this process's privileges. It must be given only raw images.
    /// </param>
    public static async Task<string> RunAsync(
        string what, string directory, IEnumerable<string> arguments, IProgress<double>? progress, CancellationToken stop,
        int[]? findings = null, bool createsFiles = false)
    {
        using var process = QemuProcess.Start("qemu-img", arguments, directory,
            "qemu-img is not installed; it is needed to create and modify the qcow2 images of thin volumes. "
            + "Install qemu-utils, or use raw volumes.", createsFiles: createsFiles);
        var complaint = process.StandardError.ReadToEndAsync(CancellationToken.None);
        var output = ReadAsync(process.StandardOutput, progress);
        await process.WaitOrKillAsync(stop);
        if (process.ExitCode == Interrupted)
        {
            // Ctrl-C signals the whole foreground process group, and qemu-img may exit before this process has handled it.
            throw new OperationCanceledException($"{what} was interrupted");
        }
        return process.ExitCode == 0 || findings?.Contains(process.ExitCode) == true
            ? await output
            : throw Refusal.Unavailable($"{what} failed in qemu-img: {(await complaint).Trim()}");
    }

    /// <summary>Reads the output. With -p, qemu-img repeatedly prints "(12.34/100%)" followed by a carriage return.</summary>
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
