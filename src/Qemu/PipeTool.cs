using System.Diagnostics;

namespace OvirtSpm.Qemu;

/// <summary>A program that is given a stream; it ends with whoever uses it.</summary>
sealed class PipeTool : IAsyncDisposable
{
    readonly Process process;
    readonly CapturedOutput complaint;
    readonly TimeProvider clock;

    /// <param name="package">Which brings the program, for people.</param>
    /// <param name="makesFiles">It needs this program's own rights.</param>
    public PipeTool(string program, string package, IEnumerable<string> arguments, TimeProvider clock, bool makesFiles = false)
    {
        var missing = $"{program} is not installed; it is needed to unpack this file. Install {package}.";
        // Its words are read here.
        process = QemuProcess.Start("env", ["LC_ALL=C", QemuProcess.Find(program) ?? throw Refusal.Unavailable(missing), .. arguments], "/", missing, talks: true, makesFiles);
        (complaint, this.clock) = (new CapturedOutput(process.StandardError), clock);
    }

    public Stream Input => process.StandardInput.BaseStream;

    public Stream Output => process.StandardOutput.BaseStream;

    /// <summary>When it has been given everything.</summary>
    /// <returns>What it complained of; null when it did its work.</returns>
    public async Task<string?> EndAsync(CancellationToken stop)
    {
        await Input.DisposeAsync();
        await process.WaitForExitAsync(stop);
        return process.ExitCode == 0 ? null : await complaint.SentenceAsync(clock) is { Length: > 0 } said ? said
            : $"it exited with {process.ExitCode}";
    }

    /// <summary>Its standard error after it has exited, whatever its exit code.</summary>
    public Task<string> ErrorsAsync() => complaint.SentenceAsync(clock);

    /// <summary>Whoever waits for it, or for its output, is woken.</summary>
    public void Kill() => process.Kill();

    public async ValueTask DisposeAsync()
    {
        await process.KillAsync();
        process.Dispose();
    }
}
