using System.Diagnostics;

namespace OvirtSpm.Qemu;

/// <summary>A child process that reads a stream from stdin. It is killed on disposal.</summary>
sealed class PipeTool : IAsyncDisposable
{
    readonly Process process;
    readonly CapturedOutput complaint;
    readonly TimeProvider clock;

    /// <param name="package">The package that provides the program, for the error message.</param>
    /// <param name="createsFiles">The program creates files, so it keeps this process's privileges.</param>
    public PipeTool(string program, string package, IEnumerable<string> arguments, TimeProvider clock, bool createsFiles = false)
    {
        var missing = $"{program} is not installed; it is needed to unpack this file. Install {package}.";
        // Use the C locale, because the program's messages are parsed.
        process = QemuProcess.Start("env", ["LC_ALL=C", QemuProcess.Find(program) ?? throw Refusal.Unavailable(missing), .. arguments], "/",
            missing, keepInputOpen: true, createsFiles);
        (complaint, this.clock) = (new CapturedOutput(process.StandardError), clock);
    }

    public Stream Input => process.StandardInput.BaseStream;

    public Stream Output => process.StandardOutput.BaseStream;

    /// <summary>Closes the program's input and waits for it to exit.</summary>
    /// <returns>The program's error message, or null on success.</returns>
    public async Task<string?> EndAsync(CancellationToken stop)
    {
        await Input.DisposeAsync();
        await process.WaitForExitAsync(stop);
        return process.ExitCode == 0 ? null : await complaint.SummaryAsync(clock) is { Length: > 0 } message ? message
            : $"it exited with {process.ExitCode}";
    }

    /// <summary>Returns the program's standard error after it has exited, whatever its exit code.</summary>
    public Task<string> ErrorsAsync() => complaint.SummaryAsync(clock);

    /// <summary>Kills the program, which unblocks any wait for its exit or its output.</summary>
    public void Kill() => process.Kill();

    public async ValueTask DisposeAsync()
    {
        await process.KillAsync();
        process.Dispose();
    }
}
