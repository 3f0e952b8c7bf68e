using System.ComponentModel;
using System.Diagnostics;
using System.Text.RegularExpressions;
using OvirtSpm.Contracts;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Linux.Tests.Processes;

public sealed partial class ProcessRunnerTests
{
    const int Killed = 128 + Native.SIGKILL;

    /// HeldCommand, HoldGuard and KeeperProcess have special fork semantics; MachinesDemo passes its terminal on.
    static readonly string[] MayStartProcesses =
        ["ProcessRunner.cs", "HeldCommand.cs", "HoldGuard.cs", "KeeperProcess.cs", "MachinesDemo.cs"];

    static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public void Only_the_runner_starts_processes()
    {
        var starters = Directory.EnumerateFiles(Path.Combine(Clone.Root, "src"), "*.cs", SearchOption.AllDirectories)
            .Where(path => !path.Contains("/obj/") && !path.Contains("/bin/") && StartsProcess().IsMatch(File.ReadAllText(path)))
            .Select(path => Path.GetFileName(path));
        Assert.Equal(MayStartProcesses.Order(), starters.Order());
    }

    [Fact]
    public async Task Both_outputs_are_captured_even_when_they_exceed_a_pipe_and_the_input_is_closed()
    {
        var (code, output, errors) = await Shell("cat; head -c 200000 /dev/zero >&2; head -c 300000 /dev/zero; exit 3").CaptureAsync(Stop);
        Assert.Equal((3, 300000, 200000), (code, output.Length, errors.Length));
    }

    [Fact]
    public async Task The_directory_is_set_and_variables_are_set_or_removed()
    {
        var (_, output, _) = await ProcessRunner.Start(["sh", "-c", "echo $PWD $A ${EMPTY-unset}. ${HOME-unset}"], null, "/",
            [("A", "b"), ("EMPTY", ""), ("HOME", "/x"), ("HOME", null)]).CaptureAsync(Stop);
        Assert.Equal("/ b . unset\n", output);
    }

    [Fact]
    public void A_missing_program_is_refused_with_the_message_of_the_caller()
    {
        Assert.Null(ProcessRunner.Find("no-such-program"));
        Assert.Throws<Win32Exception>(() => ProcessRunner.Start(["no-such-program"], null));
        var refusal = Assert.Throws<Refusal>(() => ProcessRunner.Start(["no-such-program"], _ => "install it"));
        Assert.Equal((RefusalCode.Unavailable, "install it"), (refusal.Code, refusal.Message));
    }

    [Fact]
    public async Task A_timeout_kills_the_process()
    {
        using var process = Shell("exec sleep 1000");
        Assert.False(await process.WaitOrKillAsync(Stop, timeout: new(canceled: true)));
        Assert.Equal(Killed, process.ExitCode);
    }

    [Fact]
    public async Task Cancellation_kills_the_process()
    {
        using var process = Shell("exec sleep 1000");
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => process.WaitOrKillAsync(stop: new(canceled: true)));
        Assert.Equal(Killed, process.ExitCode);
    }

    [Fact]
    public async Task A_child_outlives_the_calling_thread_and_dies_with_its_parent()
    {
        using var parent = new ProcessRunner.Parent("test");
        Task<Process>? starting = null;
        var caller = new Thread(() => starting = parent.StartAsync(["--", "cat"], "nothing happens", "/", keepInputOpen: true));
        caller.Start();
        caller.Join();
        using var process = await starting!;
        // The echo proves that setpriv has set the death signal.
        await process.StandardInput.WriteLineAsync("alive");
        Assert.Equal("alive", await process.StandardOutput.ReadLineAsync(Stop));

        parent.Dispose();

        await process.WaitForExitAsync(Stop);
        Assert.Equal(Killed, process.ExitCode);
    }

    static Process Shell(string script) => ProcessRunner.Start(["sh", "-c", script], null);

    [GeneratedRegex(@"\bProcessStartInfo\b|\bProcess\.Start\b|\bnew (System\.Diagnostics\.)?Process\b|\bStartInfo\b")]
    private static partial Regex StartsProcess();
}
