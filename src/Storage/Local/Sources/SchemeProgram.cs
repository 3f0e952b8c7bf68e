using OvirtSpm.Qemu;

namespace OvirtSpm.Storage.Local.Sources;

/// <summary>
/// An administrator's helper program for one URL scheme: <c>attach URI</c> prints a local path or NBD address, and <c>detach URI</c>
/// releases it.
/// </summary>
/// <remarks>The program runs as root with user-supplied input, so it and its directory must be writable only by root.</remarks>
sealed class SchemeProgram
{
    public const string DefaultFolder = "/etc/spm/schemes";

    static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    readonly TemplateAddress address;
    readonly string program;
    readonly TimeProvider clock;

    SchemeProgram(TemplateAddress address, string program, TimeProvider clock) => (this.address, this.program, this.clock) = (address, program, clock);

    /// <exception cref="Refusal">The scheme has no executable program, or a user other than root could have written it.</exception>
    public static SchemeProgram For(TemplateAddress address, string folder, TimeProvider clock)
    {
        var program = $"{folder}/{address.Scheme}";
        if (!File.Exists(program))
        {
            throw Refusal.Invalid($"'{address.Shown}' cannot be reached: file, nbd, nbd+unix and spm are built in, and there is no program {program} for '{address.Scheme}'.");
        }
        foreach (var path in (string[])[folder, program])
        {
            if (FileRights.WhyNotRootOnly(path) is { } why)
            {
                throw Refusal.Conflict($"refusing to run {program}: {path}: {why}. It runs as root, so both the program and its directory "
                    + $"must be owned by root and writable only by root ('chown root {Shell.Word(path)}; chmod go-w {Shell.Word(path)}').");
            }
        }
        return (File.GetUnixFileMode(program) & UnixFileMode.UserExecute) != 0 ? new SchemeProgram(address, program, clock)
            : throw Refusal.Conflict($"{program} is not executable: run 'chmod +x {Shell.Word(program)}'.");
    }

    /// <returns>A path, or an address that begins with <c>nbd+unix:</c>.</returns>
    /// <exception cref="Refusal">The program failed, printed invalid output or timed out; <c>detach</c> has then been run.</exception>
    public async Task<string> AttachAsync(CancellationToken stop)
    {
        try
        {
            var place = await RunAsync("attach", stop);
            return !place.Contains('\n', StringComparison.Ordinal) && (place.StartsWith('/') || place.StartsWith("nbd+unix:", StringComparison.Ordinal)) ? place
                : throw Refusal.Unavailable($"{address.Shown} cannot be reached: '{program} attach' printed {(place.Length == 0 ? "nothing" : $"'{address.Hide(place.ReplaceLineEndings(" "))}'")}. One line is expected, with a path or an address that begins with nbd+unix:.");
        }
        catch
        {
            await DetachAsync();
            throw;
        }
    }

    /// <returns>An error message; null on success.</returns>
    public async Task<string?> DetachAsync()
    {
        try
        {
            await RunAsync("detach", CancellationToken.None);
            return null;
        }
        catch (Refusal refusal)
        {
            return refusal.Message;
        }
    }

    async Task<string> RunAsync(string verb, CancellationToken stop)
    {
        using var limit = new CancellationTokenSource(Limit, clock);
        using var process = QemuProcess.Start(program, [verb, address.Typed], "/", $"{program} no longer exists.", createsFiles: true);
        var (answer, complaint) = (new CapturedOutput(process.StandardOutput), new CapturedOutput(process.StandardError));
        // Kill the program's children, too, or a hung mount command would keep running.
        if (!await process.WaitOrKillAsync(stop, limit.Token, () => process.Kill(entireProcessTree: true)))
        {
            throw Refusal.Unavailable(
                $"{address.Shown} cannot be reached: '{program} {verb}' was stopped after {Limit.TotalSeconds:0} "
                + $"s{await ErrorTextAsync(complaint)}.");
        }
        return process.ExitCode == 0 ? await answer.AllAsync(clock)
            : throw Refusal.Unavailable(
                $"{address.Shown} cannot be reached: '{program} {verb}' exited with {process.ExitCode}{await ErrorTextAsync(complaint)}.");
    }

    async Task<string> ErrorTextAsync(CapturedOutput complaint) => await complaint.SummaryAsync(clock) is { Length: > 0 } text
        ? $": {address.Hide(text)}"
        : " and printed no error";
}
