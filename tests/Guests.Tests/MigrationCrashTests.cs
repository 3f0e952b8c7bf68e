using OvirtSpm.Guests.Attachments;

namespace OvirtSpm.Guests.Tests;

/// <summary>G4: wherever a migration is interrupted, at most one host writes, and a guest that survives can write again.</summary>
public sealed class MigrationCrashTests
{
    public static TheoryData<string> Victims => ["source node", "destination node", "source QEMU", "destination QEMU"];

    [Theory, MemberData(nameof(Victims))]
    [Trait("sweep", "sim")]
    public void A_migration_by_the_node_survives_a_crash_at_each_step(string victim) => GuestWorld.ForEachStep((world, step) =>
    {
        world.Await(world.Source.CallAsync(node => node.ActivateAsync("db", readOnly: false)));
        world.Source.StartQemu("running");
        world.Await(world.Spm.CallAsync(node => node.GuestTasks!.PrepareMigrationAsync("db")));
        world.Spm.StartQemu("inmigrate");
        world.Await(world.Spm.CallAsync(node => node.GuestTasks!.BeginAsync(new GuestWork.Migrate("tcp:host1:1") { Guest = "vm" })));
        world.CrashAt(step, KillOf(world, victim));
        AssertOutcome(world, victim);
    });

    [Fact]
    [Trait("sweep", "sim")]
    public void A_guest_that_its_storage_had_paused_runs_after_a_migration_or_its_failure() => GuestWorld.ForEachStep((world, step) =>
    {
        world.Await(world.Source.CallAsync(node => node.ActivateAsync("db", readOnly: false)));
        var source = world.Source.StartQemu("io-error");
        world.Await(world.Spm.CallAsync(node => node.GuestTasks!.PrepareMigrationAsync("db")));
        world.Spm.StartQemu("inmigrate");
        world.Await(world.Spm.CallAsync(node => node.GuestTasks!.BeginAsync(new GuestWork.Migrate("tcp:host1:1") { Guest = "vm" })));
        world.RunUntil(() => source.Migration == "completed", "the switchover");
        world.CrashAt(step, world.Spm.Qemu!.Kill);
        AssertOutcome(world, "destination QEMU");
    });

    [Theory, MemberData(nameof(Victims))]
    [Trait("sweep", "sim")]
    public void A_migration_by_a_manager_survives_a_crash_at_each_step(string victim) => GuestWorld.ForEachStep((world, step) =>
    {
        Attach(world, world.Source, incoming: false);
        var source = world.Source.StartQemu("running");
        Attach(world, world.Spm, incoming: true);
        var target = world.Spm.StartQemu("inmigrate");
        world.CrashAt(step, KillOf(world, victim));
        source.MigrateTo(target);
        world.RunUntil(() => source.Migration != "active" && (target.HasExited || world.Spm.IsWriter), "the switchover");

        // The manager keeps one QEMU, and detaches the disk on the other host.
        var loser = target.HasExited ? world.Spm : world.Source;
        loser.Qemu!.Kill();
        source.Status = source.HasExited ? source.Status : "running";
        world.CancelCrash();
        world.RunUntil(() => loser.IsIdle, "the node");
        world.Await(loser.CallAsync(node => node.Attachments!.DetachAsync("db")));
        AssertOutcome(world, victim);
        Assert.Empty(loser.Active);
    });

    [Fact]
    public void G4_no_task_begins_while_a_destination_is_prepared_of_which_QEMU_knows_nothing()
    {
        using var world = GuestWorld.Started(1);
        Attach(world, world.Source, incoming: false);
        world.Source.StartQemu("running");
        Attach(world, world.Spm, incoming: true);
        TaskReply Snapshot() => world.Await(world.Source.CallAsync(node =>
            node.GuestTasks!.BeginAsync(new GuestWork.Snapshot("nightly", "off") { Guest = "vm" })));

        Assert.Contains("is being migrated", Assert.Throws<Refusal>(Snapshot).Message);

        world.Await(world.Spm.CallAsync(node => node.Attachments!.DetachAsync("db")));
        world.RunUntil(() => world.Source.Attachments!.List.All is [{ Peer: null }], "the source notices");
        Assert.Equal("snapshot", Snapshot().Kind);
    }

    [Fact]
    public void G4_no_destination_is_prepared_while_a_task_runs()
    {
        using var world = GuestWorld.Started(1);
        Attach(world, world.Source, incoming: false);
        world.Source.StartQemu("running");
        world.Await(world.Source.CallAsync(node => node.GuestTasks!.BeginAsync(new GuestWork.Snapshot("nightly", "off") { Guest = "vm" })));

        var refused = Assert.Throws<Refusal>(() => Attach(world, world.Spm, incoming: true));

        Assert.Contains("a task is running", refused.Message);
        world.Settle();
        Assert.Equal(2, world.AssertDiskIsIntact().Count);
    }

    static void Attach(GuestWorld world, GuestHost host, bool incoming) => world.Await(host.CallAsync(async _ =>
        await host.Attachments!.AttachAsync(
            new AttachOrder(Guid.Parse(GuestWorld.Disk), GuestHost.Qmp, ReadOnly: false, incoming),
            await host.Attachments.Host.Volumes.ReadAsync())));

    static Action KillOf(GuestWorld world, string victim)
    {
        var host = victim.StartsWith("source", StringComparison.Ordinal) ? world.Source : world.Spm;
        return victim.EndsWith("node", StringComparison.Ordinal) ? host.KillNode : host.Qemu!.Kill;
    }

    static void AssertOutcome(GuestWorld world, string victim)
    {
        world.Settle();
        world.AssertDiskIsIntact();
        var survivors = world.Hosts.Where(host => host.Qemu!.Status is not ("exited" or "inmigrate")).ToList();
        Assert.All(survivors, host => Assert.Equal(("running", true), (host.Qemu!.Status, host.IsWriter)));
        Assert.InRange(survivors.Count, victim.EndsWith("QEMU", StringComparison.Ordinal) ? 0 : 1, 1);
        Assert.True(world.HasCrashed || survivors.Contains(world.Spm));
    }
}
