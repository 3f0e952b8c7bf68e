using System.Diagnostics;
using OvirtSpm.Api.Client;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Guest;
using OvirtSpm.EndToEnd.Nbd;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.EndToEnd.Live;

/// <summary>The guest runs on the second host, and the commands go to the first. With a token, that node relays them over TLS.</summary>
[Trait("suite", "guests")]
public sealed class RemoteBackupTests
{
    static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_running_guest_is_backed_up_from_another_host_and_the_nightly_run_leaves_it_to_its_own()
    {
        await using var pool = await LivePool.StartAsync("block", 2, ioTimeout: 2, "db");
        var (guest, to, nightly) = (pool.Guest, pool.Cluster.Run.At("backups"), pool.Cluster.Run.At("nightly"));
        using var agent = new AgentDouble(pool.Cluster.Run.At("agent"));
        await guest.StartAsync(pool.Host, agent.Path);
        var token = await TokenAsync(pool, "operator");

        var before = guest.Writes;
        await SucceedAsync(Start(pool, token, $"backup create --guest vm --to {to} --checkpoint c1 --quiesce must"));
        Assert.Equal((1, false), (agent.Freezes, agent.IsFrozen));
        await NbdTool.RunAsync("qemu-img", "convert", FileOf(to, "c1"), $"{to}.raw");
        Assert.InRange(VerifyingGuest.WritesIn([$"{to}.raw"]), before, guest.Writes + 1);

        await guest.WritesOnAsync(50);
        await guest.AskAsync("stop");
        await SucceedAsync(Start(pool, token, $"backup create db --to {to} --checkpoint c2 --since c1"));
        await pool.SpmAsync($"backup create --guest vm --on {pool.Host.HostId} --to {to} --checkpoint c3");
        // A command that addresses the guest's own node reads QEMU's socket itself.
        (await CliSpm.RunAsync("backup", "create", "db", "--to", to, "--checkpoint", "own", "--url", pool.Host.Url)).Succeeded();
        await NbdTool.RunAsync("qemu-img", "rebase", "-u", "-F", "qcow2", "-b", FileOf(to, "c1"), FileOf(to, "c2"));
        await NbdTool.RunAsync("qemu-img", "compare", FileOf(to, "own"), FileOf(to, "c2"));
        await NbdTool.RunAsync("qemu-img", "compare", FileOf(to, "own"), FileOf(to, "c3"));

        await pool.SpmAsync($"backup create --guest vm --auto --to {nightly} --checkpoint n1");
        var second = Assert.Single(await pool.SpmAsync<BackupReply[]>($"backup create --guest vm --auto --to {nightly} --checkpoint n2"));
        Assert.Equal(("n1", 0), (second.Since, second.ReadBytes));
        Assert.Null(Assert.Single(await pool.Nodes[0].Client.BackupAgesAsync()).NeverSucceeded);
        Assert.Empty(await pool.SpmAsync<BackupReply[]>($"backup create --all --auto --to {nightly}"));
        var own = await CliSpm.RunAsync("backup", "create", "--all", "--auto", "--to", nightly, "--url", pool.Host.Url);
        Assert.Contains("changes since 'n2'", own.Succeeded().Output);
        await guest.AskAsync("cont");
        await pool.VerifyAsync();
    }

    [Fact(Explicit = true)]
    public async Task A_backup_from_another_host_leaves_nothing_behind_if_its_command_or_the_guests_node_dies()
    {
        await using var pool = await LivePool.StartAsync("file", 2, ioTimeout: 2, "db");
        var (guest, to) = (pool.Guest, pool.Cluster.Run.At("backups"));
        await guest.StartAsync(pool.Host);
        var token = await TokenAsync(pool, "operator");
        await pool.SpmAsync($"backup create --guest vm --auto --to {to} --checkpoint first");
        await guest.WritesOnAsync(500);

        using (var killed = await BeginSlowlyAsync("killed"))
        {
            killed.Kill();
            await pool.SettledAsync();
        }
        using (var cut = await BeginSlowlyAsync("cut"))
        {
            await pool.Host.KillAsync();
            await pool.RestartAsync(1);
            await FailAsync(cut);
            await pool.SettledAsync();
        }

        await NodeCluster.AcquaintedAsync(pool.Nodes);
        await guest.AskAsync("stop");
        var last = Assert.Single(await pool.SpmAsync<BackupReply[]>($"backup create --guest vm --auto --to {to} --checkpoint last"));
        Assert.Equal("first", last.Since);
        await pool.SpmAsync($"backup create --guest vm --to {to} --checkpoint full");
        await NbdTool.RunAsync("qemu-img", "rebase", "-u", "-F", "qcow2", "-b", FileOf(to, "first"), last.File);
        await NbdTool.RunAsync("qemu-img", "compare", FileOf(to, "full"), last.File);
        await guest.AskAsync("cont");
        await pool.VerifyAsync();

        // A host that hangs closes no connection.
        await guest.StartAsync(pool.Host);
        using var waiting = await BeginSlowlyAsync("hung");
        pool.Host.Freeze();
        await FailAsync(waiting);
        Assert.False(Directory.Exists($"{to}/hung"));
        await pool.Host.KillAsync();

        async Task<Process> BeginSlowlyAsync(string checkpoint)
        {
            var command = Start(pool, token, $"backup create --guest vm --auto --to {to} --checkpoint {checkpoint} --speed 64K");
            await LivePool.WaitAsync("the copy begins", () => GuestSocket.HasClients($"{guest.Qmp}.nbd"));
            return command;
        }
    }

    [Fact]
    public async Task G11_a_node_connects_only_an_operator_and_only_to_the_NBD_server_of_a_running_backup()
    {
        await using var pool = await LivePool.StartAsync("file", 2, ioTimeout: 2, "db");
        await pool.Guest.StartAsync(pool.Host);
        var (viewer, user) = (await TokenAsync(pool, "viewer"), await TokenAsync(pool, "operator"));
        var admin = await TokenAsync(pool, "admin");

        var task = await ServeAsync(socket: null);
        await RefusedAsync(viewer, "requires operator");
        await using (var idle = await OpenAsync(user))
        {
            // This client never completes its negotiation, which must not hang QEMU.
            await pool.Host.Client.EndTaskAsync(task).WaitAsync(Hang.Limit, Stop);
            await idle.CopyToAsync(Stream.Null, Stop).WaitAsync(Hang.Limit, Stop);
        }
        await RefusedAsync(user, "not a backup that can be read now");

        var foreign = pool.Cluster.Run.At("foreign");
        await pool.Guest.AskAsync("nbd-server-start", new { Addr = new { Type = "unix", Data = new { Path = foreign } } });
        await pool.SpmAsync($"backup create --guest vm --socket {foreign} --to {pool.Cluster.Run.At("backups")}");
        task = await ServeAsync(socket: pool.Cluster.Run.At("life1.own"));
        await RefusedAsync(user, "only an admin");
        await RefusedAsync(admin, "not the socket of an NBD server");

        async Task<string> ServeAsync(string? socket)
        {
            var begun = await pool.BeginAsync(new GuestWork.Backup("served", Socket: socket));
            return (await pool.UntilAsync(begun, now => now.Guest?.Exports is not null)).Task;
        }

        async Task<Stream> OpenAsync(string token)
        {
            await using var node = TokenClient.Of(pool.Nodes[0].Url, token, Hang.Limit, spm: null, isForeign: false, "the token");
            return await node.TowardTask(task).OpenBackupAsync(task, Stop);
        }

        async Task RefusedAsync(string token, string words) =>
            Assert.Contains(words, (await Assert.ThrowsAsync<Refusal>(() => OpenAsync(token))).Message);
    }

    static string FileOf(string directory, string checkpoint) => Assert.Single(Directory.GetFiles($"{directory}/{checkpoint}", "*.qcow2"));

    static async Task<string> TokenAsync(LivePool pool, string role) => (await pool.SpmAsync($"access add {role} --role {role}")).Trim();

    static Process Start(LivePool pool, string token, string line) =>
        CliSpm.Start(new Dictionary<string, string> { ["SPM_TOKEN"] = token }, [.. line.Split(' '), "--url", pool.Nodes[0].Url]);

    static async Task FailAsync(Process command)
    {
        var errors = await command.StandardError.ReadToEndAsync(Stop).WaitAsync(Hang.Limit, Stop);
        await command.WaitForExitAsync(Stop);
        TestContext.Current.TestOutputHelper?.WriteLine(errors);
        Assert.NotEqual(0, command.ExitCode);
    }

    static async Task SucceedAsync(Process command)
    {
        using (command)
        {
            var errors = await command.StandardError.ReadToEndAsync(Stop).WaitAsync(Hang.Limit, Stop);
            await command.WaitForExitAsync(Stop);
            Assert.True(command.ExitCode == 0, errors);
        }
    }
}
