using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>
/// Migrations in which a QEMU, a node or a libvirtd is killed: one writer, no lost write, and no guest that waits for ever.
/// </summary>
[Trait("suite", "libvirt")]
public sealed class LibvirtMigrationTests
{
    static readonly string[] Programs = ["qemu", "node", "libvirtd"], Sides = ["source", "destination"];

    [Fact]
    public Task A_migration_that_fails_after_the_yield_leaves_the_guest_on_its_source() =>
        RunAsync("block", [("yielded", "destination", "qemu"), ("started", "destination", "qemu"), ("switching", "source", "node")]);

    [Fact(Explicit = true)]
    public Task A_guest_with_a_checkpoint_resumes_after_a_restart_of_its_node() => RunAsync("block", [("arrived", "destination", "node")]);

    [Theory(Explicit = true)]
    [InlineData("block")]
    [InlineData("file")]
    public Task Each_program_is_killed_at_each_step(string kind) => RunAsync(kind,
    [
        .. from step in kind == "block" ? ["start", "started", "switching", "yielded", "arrived"] : new[] { "start", "started", "arrived" }
           from side in Sides
           from program in Programs
           where (step, side, program) != ("start", "destination", "qemu") && (step, side, program) != ("arrived", "source", "qemu")
           select (step, side, program),
        ("none", "", ""), ("none", "", ""),
    ]);

    static async Task RunAsync(string kind, IReadOnlyList<(string Step, string Side, string Program)> faults)
    {
        await using var pool = await LibvirtPool.StartAsync(kind);
        await pool.InstallAsync();
        foreach (var host in new[] { pool.A, pool.B })
        {
            // Stops a migration at the hook call that a file names.
            await host.DoAsync("""
                printf '%s\n' '#!/bin/sh' \
                    '[ ! -e /run/stop-at-$2 ] || { touch /run/stopped; while [ -e /run/stop-at-$2 ]; do sleep 0.02; done; }' \
                    >/etc/libvirt/hooks/qemu.d/zz; chmod +x /etc/libvirt/hooks/qemu.d/zz
                """);
        }
        var (from, to) = (pool.A, pool.B);
        foreach (var (number, (step, side, program)) in faults.Index())
        {
            // With a checkpoint, the destination QEMU writes before it resumes the guest.
            await from.WatchesAsync();
            await from.DoAsync($"spm volume backup db --to {pool.Folder}/backup{number} --checkpoint c");
            var said = to.Serial.Length;
            var outcome = await MigrateAsync(pool, from, to, step, side == "source" ? from : to, program);
            var survivor = await SurvivorAsync(from, to);
            TestContext.Current.TestOutputHelper!.WriteLine($"{step}, {side} {program}: virsh {outcome}, guest on {survivor?.Name}");
            if ((step, side, program) is ("yielded" or "started", "destination", "qemu"))
            {
                Assert.Same(from, survivor);
            }
            if (survivor is null)
            {
                Assert.NotEqual("node", program);
                await pool.VerifyAsync();
                await from.DoAsync("virsh start vm");
            }
            pool.Discount(survivor == from ? to.Serial.Length - said : 0);
            (from, to) = survivor == to ? (to, from) : (from, to);
            await pool.WritesOnAsync(from);
            await pool.ActiveOnlyOnAsync(from);
        }
        await from.DoAsync("virsh destroy vm");
        await pool.VerifyAsync();
    }

    /// <returns>The exit code of virsh.</returns>
    static async Task<int> MigrateAsync(LibvirtPool pool, LibvirtHost from, LibvirtHost to, string step, LibvirtHost victim, string program)
    {
        await to.DoAsync($"rm -f /run/stopped; touch /run/stop-at-{(step == "start" ? "start" : "started")}");
        var migrating = from.TypeAsync(pool.Migrate(to, "--persistent"));
        await NodeCluster.WaitAsync("the migration has begun", async () =>
            migrating.IsCompleted ? throw new InvalidOperationException($"{await migrating}")
                : (await to.TypeAsync("test -e /run/stopped")).ExitCode == 0);
        if (step is "switching" or "yielded")
        {
            await to.DoAsync("ip rule add dport 7400 prohibit");
        }
        if (step is not ("start" or "started"))
        {
            await to.DoAsync("rm /run/stop-at-*");
        }
        if (step is "switching" or "yielded")
        {
            await NodeCluster.WaitAsync("the destination holds a write", async () =>
                (await to.GetAsync<StatusReply>("status")).Active.Any(volume => volume.HeldWrites > 0));
        }
        if (step == "yielded")
        {
            await to.DoAsync($"kill -STOP {LibvirtHost.Pid("qemu")}; ip rule del dport 7400 prohibit");
        }
        if (step is "yielded" or "arrived")
        {
            await NodeCluster.WaitAsync("the destination is the writer", async () =>
                (await to.GetAsync<StatusReply>("status")).Active.Any(volume => !volume.ReadOnly));
        }
        await (step == "none" ? Task.CompletedTask : victim.KillAsync(program));
        await to.TypeAsync($"ip rule del dport 7400 prohibit; rm -f /run/stop-at-*; kill -CONT {LibvirtHost.Pid("qemu")}");
        await (program == "node" ? victim.StartNodeAsync() : program == "libvirtd" ? victim.StartLibvirtAsync() : Task.CompletedTask);
        await victim.JoinedAsync();
        return (await migrating).ExitCode;
    }

    /// <summary>Where the guest runs in the end; null if libvirt has stopped it on both hosts.</summary>
    static async Task<LibvirtHost?> SurvivorAsync(LibvirtHost from, LibvirtHost to)
    {
        LibvirtHost? survivor = null;
        await NodeCluster.WaitAsync("at most one guest is left, and it runs", async () =>
        {
            var states = (await from.StateAsync(), await to.StateAsync());
            // libvirt leaves these to the administrator when it loses a daemon in the middle of a migration.
            if (states is ("paused", "running"))
            {
                await from.TypeAsync("virsh domjobinfo vm | grep -q None && virsh destroy vm");
            }
            else if (states is ("paused", "shut off")
                && !(await from.TypeAsync("virsh domstate vm --reason")).Output.Contains("I/O", StringComparison.Ordinal))
            {
                await from.TypeAsync("virsh domjobinfo vm | grep -q None && virsh resume vm");
            }
            survivor = states switch { ("running", "shut off") => from, ("shut off", "running") => to, _ => null };
            return survivor is not null || states is ("shut off", "shut off") ? true : throw Refusal.Conflict($"{states}");
        });
        return survivor;
    }
}
