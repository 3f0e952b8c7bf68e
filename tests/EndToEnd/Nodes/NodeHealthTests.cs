using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Demo;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>What real nodes tell their operator.</summary>
[Trait("suite", "cluster")]
public sealed class NodeHealthTests
{
    [Fact]
    public async Task A_pool_without_a_successor_says_so_before_and_after_its_SPM_dies_and_the_advice_repairs_it()
    {
        await using var cluster = await NodeCluster.CreateAsync(ioTimeout: 2);
        var nodes = await cluster.StartAsync(1, 2);
        var spm = await NodeCluster.LeaderAsync(nodes);
        var other = nodes.Single(node => node != spm);
        await NodeCluster.AcquaintedAsync(nodes);
        await RunAsync(spm, "disk create db 16M");
        await RunAsync(spm, "volume activate db");
        await AwaitVerdictAsync(other, exitCode: 0);

        await RunAsync(other, $"host maintenance host{other.HostId} on");
        await AwaitVerdictAsync(other, exitCode: 1, ProblemCode.NoSuccessor);
        await spm.KillAsync();
        var health = await AwaitVerdictAsync(other, exitCode: 2, ProblemCode.NoSpm, ProblemCode.HostLostWithDisks);

        var (status, doctor) = (await RunAsync(other, "status"), await CliSpm.RunAsync("doctor", "--url", other.Url));
        await NodeCluster.WaitAsync("the verdict arrives in time for the status", async () =>
            !(status = await RunAsync(other, "status")).Output.Contains("did not arrive", StringComparison.Ordinal));
        Assert.All(health.Problems, problem => Assert.Contains(problem.Warning ?? problem.Text, status.Output));
        Assert.All(health.Problems, problem => Assert.Contains(problem.Warning ?? problem.Text, doctor.Output));
        Assert.DoesNotContain($"on 'host{other.HostId}': ", status.Output + doctor.Output);
        Assert.DoesNotContain("takes over", status.Output + doctor.Output);
        await Assert.ThrowsAsync<Refusal>(() => other.Client.AskAsync(new DeleteVolumeRequest("db")));
        await NodeCluster.WaitAsync("a host that is no SPM announces the problem", async () =>
            (await other.Client.AskAsync(new EventsRequest(Kind: EventKind.Health))).Any(one => one.Problem?.Code == ProblemCode.NoSpm));
        Assert.Contains("""spm_problems{code="no-spm",severity="critical"} 1""", await other.MetricsAsync());

        await RunAsync(other, health.Problems[0].Command["spm ".Length..]);
        await NodeCluster.LeaderAsync([other]);
        var lost = health.Problems.Single(problem => problem.Code == ProblemCode.HostLostWithDisks);
        Assert.Equal(["db"], lost.Disks);
        await RunAsync(other, $"{lost.Command["spm ".Length..]} --yes host{spm.HostId}");
        health = await AwaitVerdictAsync(other, exitCode: 1, ProblemCode.NoSuccessor, ProblemCode.HostLost);
        await RunAsync(other, health.Problems[1].Command["spm ".Length..]);
        await AwaitVerdictAsync(other, exitCode: 0);
        await other.EndAsync();
        await AwaitVerdictAsync(other, exitCode: 3, ProblemCode.Unchecked);
    }

    [Fact]
    public async Task The_advised_commands_end_the_problems_of_backups_and_scripts_keep_their_rows()
    {
        DemoTools.Need("qemu-img");
        await using var cluster = await NodeCluster.InDirectoryAsync(ioTimeout: 2);
        var nodes = await cluster.StartAsync(1, 2);
        var spm = await NodeCluster.LeaderAsync(nodes);
        await NodeCluster.AcquaintedAsync(nodes);
        // The directory is on this machine's own disk, which may be almost full.
        await RunAsync(spm, "domain set --warn 100%");
        await RunAsync(spm, "disk create db 16M");
        var disk = BackedUpDisk.Of(await spm.Client.AskAsync(new GetVolumeRequest("db")));
        foreach (var node in nodes)
        {
            await node.Client.ReportAsync(new BackupReport([disk], Succeeded: false, DateTimeOffset.UtcNow.AddDays(-2)));
        }
        var overdue = (await AwaitVerdictAsync(spm, exitCode: 1, ProblemCode.BackupOverdue)).Problems[0];
        await RunAsync(spm, overdue.Text.Split("run 'spm ")[^1].TrimEnd('\''));
        await AwaitVerdictAsync(spm, exitCode: 0);

        var backups = cluster.Run.At("backups");
        await RunAsync(spm, $"backup report {backups} --result success");
        await AwaitVerdictAsync(spm, exitCode: 0);
        await RunAsync(spm, $"backup report {backups} --result exit-code");
        await AwaitVerdictAsync(spm, exitCode: 1, ProblemCode.BackupFailed);
        Assert.Contains("note   backups: ", (await CliSpm.RunAsync("doctor", "--url", spm.Url)).Output);
        await RunAsync(spm, $"backup create --all --auto --to {backups}");
        await AwaitVerdictAsync(spm, exitCode: 0);

        await RunAsync(spm, "volume activate db");
        Assert.DoesNotContain("('db')", (await RunAsync(spm, "status")).Output);
        Assert.Equal(3, (await CliSpm.RunAsync("health", "--url", $"unix://{cluster.Run.At("none.sock")}")).ExitCode);
    }

    [Fact]
    public async Task The_status_keeps_a_failed_backup_while_another_host_hangs()
    {
        await using var cluster = await NodeCluster.CreateAsync(ioTimeout: 2);
        var nodes = await cluster.StartAsync(1, 2);
        var spm = await NodeCluster.LeaderAsync(nodes);
        await NodeCluster.AcquaintedAsync(nodes);
        await RunAsync(spm, $"backup report {cluster.Run.At("backups")} --result exit-code");
        await AwaitVerdictAsync(spm, exitCode: 1, ProblemCode.BackupFailed);

        var hung = nodes.Single(node => node != spm);
        hung.Freeze();
        // The longest limit keeps a busy machine from deciding the result.
        var run = await CliTool.RunAsync("env", "SPM_DOMAIN_TIMEOUT=5", CliSpm.Program, "status", "--json", "--url", spm.Url);
        hung.Thaw();

        var health = JsonSerializer.Deserialize<StatusReply>(run, WireJson.Options)!.Health!;
        Assert.Equal(Severity.Warning, health.Verdict);
        Assert.Contains(health.Problems, problem => problem.Code == ProblemCode.BackupFailed);
        Assert.Contains(health.Problems, problem => problem.Code == ProblemCode.Unchecked);
    }

    [Fact]
    public async Task A_terminal_keeps_the_notes_of_a_backup_and_the_events_name_the_disk_of_a_revert()
    {
        DemoTools.Need("tmux", "qemu-img");
        await using var cluster = await NodeCluster.InDirectoryAsync(ioTimeout: 2);
        var node = await NodeCluster.LeaderAsync(await cluster.StartAsync(hostIds: [1]));
        await File.WriteAllTextAsync(cluster.Run.At("raw"), new string('x', 1 << 20));
        await RunAsync(node, $"disk import {cluster.Run.At("raw")} --format raw --name payroll");
        var note = (await RunAsync(node, $"backup create payroll --to {cluster.Run.At("one")}")).Error.Split('\n')[0];

        var screen = await FinalScreenAsync(cluster, $"backup create payroll --to {cluster.Run.At("two")} --speed 1M --url {node.Url}");

        Assert.StartsWith("spm: ", note);
        Assert.Contains(note, screen);
        Assert.DoesNotContain("%", screen);
        await RunAsync(node, "disk snapshot payroll monday");
        var top = await node.Client.AskAsync(new GetVolumeRequest("payroll"));
        await node.Client.AskAsync(new VolumeChange.Revert(top.Parent!) { Volume = top.Volume });
        await NodeCluster.WaitAsync("the event has the names", async () =>
            (await RunAsync(node, "events --kind operator")).Output
                .Contains("revert 'payroll' 'payroll@monday'", StringComparison.Ordinal));
    }

    /// <summary>What a terminal of 60 columns shows after the command, with its wrapped lines joined.</summary>
    static async Task<string> FinalScreenAsync(NodeCluster cluster, string command)
    {
        string[] tmux = ["-u", "CI", "LC_ALL=C.UTF-8", "tmux", "-f", "/dev/null", "-S", cluster.Run.At("tmux")];
        Task<string> TmuxAsync(params string[] arguments) => CliTool.RunAsync("env", [.. tmux, .. arguments]);

        await TmuxAsync("new", "-d", "-x", "60", "-y", "50", $"{CliSpm.Program} {command}; echo ended; read -r _");
        try
        {
            var screen = "";
            await NodeCluster.WaitAsync("the command has ended", async () =>
                (screen = await TmuxAsync("capture-pane", "-pJ")).Contains("ended", StringComparison.Ordinal));
            return screen;
        }
        finally
        {
            await TmuxAsync("kill-server");
        }
    }

    static async Task<CliResult> RunAsync(TestNode at, string command) =>
        (await CliSpm.RunAsync([.. command.Split(' '), "--url", at.Url])).Succeeded();

    /// <param name="codes">All problems but the notes.</param>
    static async Task<HealthReply> AwaitVerdictAsync(TestNode at, int exitCode, params string[] codes)
    {
        HealthReply? health = null;
        await NodeCluster.WaitAsync($"the problems are [{string.Join(", ", codes)}]", async () =>
        {
            var run = await CliSpm.RunAsync("health", "--json", "--url", at.Url);
            health = JsonSerializer.Deserialize<HealthReply>(run.Output, WireJson.Options)!;
            var counted = health.Problems.Where(problem => problem.Severity != Severity.Note).Select(problem => problem.Code);
            return run.ExitCode == exitCode && counted.SequenceEqual(codes);
        });
        return health!;
    }
}
