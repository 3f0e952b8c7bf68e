using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Guests.Tests.Model;
using OvirtSpm.Storage.Block.Domain;

namespace OvirtSpm.Guests.Tests;

/// <summary>The claims in a guest's record, as the nodes of two hosts change and obey them.</summary>
public sealed class ClaimTests
{
    const string Revert = "spm snapshot revert --guest vm monday";

    static readonly GuestClaim first = ClaimOf(1), second = ClaimOf(2);

    [Fact]
    public void H35_only_the_holder_changes_the_record_or_ends_the_claim()
    {
        using var model = Stopped();
        Assert.Equal([first], Step(model, new RecordStep.Claim(first, [])).Claims);

        Assert.Equal([first], Step(model, new RecordStep.Claim(second, [])).Claims);
        RecordStep[] steps = [new RecordStep.Block(Revert), new RecordStep.PutSnapshot("one"), new RecordStep.Release(IsSettled: true)];
        Assert.All(steps, step => AssertRefused(model, step with { Attempt = second.Attempt }, "has lost guest 'vm'"));
        AssertRefused(model, new RecordStep.Block(Revert), $"'{Revert}' is running on 'host1'");

        Assert.Empty(Step(model, new RecordStep.Release(IsSettled: true) { Attempt = first.Attempt }).Claims!);
        Assert.Null(model.Site.Stored()!.Claims);
    }

    [Fact]
    public void H35_clones_with_different_names_share_their_original()
    {
        using var model = Stopped();
        GuestClaim[] clones = [first with { Copy = "a" }, second with { Copy = "b" }, ClaimOf(3) with { Copy = "a" }, ClaimOf(4)];

        Array.ForEach(clones, clone => Step(model, new RecordStep.Claim(clone, [])));

        Assert.Equal(clones[..2], model.Site.Stored()!.Claims);
        Assert.Equal([clones[1]], Step(model, new RecordStep.Release(IsSettled: true) { Attempt = first.Attempt }).Claims);
    }

    [Fact]
    public void H35_a_pool_of_version_2_stores_no_claim_and_blocks_without_one()
    {
        using var model = Stopped(world =>
        {
            var domain = PoolDomain.OpenAsync(world.Lun).Result;
            var sector = new byte[domain.SectorSize];
            (domain.Superblock with { Version = 2 }).Format(sector);
            domain.Spm.WriteAsync(SpmLayout.SuperblockOffsetBytes, sector).AsTask().Wait();
        });

        Assert.Null(Step(model, new RecordStep.Claim(first, [])).Claims);
        Step(model, new RecordStep.Block(Revert));

        Assert.Equal((null, Revert), (model.Site.Stored()!.Claims, model.Site.Stored()!.Unfinished));
    }

    [Fact]
    public void H36_a_successor_inherits_the_block_and_the_former_holder_cannot_lift_it()
    {
        using var model = Stopped();
        var archive = model.Site.Step(model.Home, new Export("vm")).Data!;
        Step(model, new RecordStep.Claim(first, []));
        Step(model, new RecordStep.Block(Revert) { Attempt = first.Attempt });

        Assert.Equal(Revert, Step(model, new RecordStep.Claim(second, [first.Attempt])).Guest.Unfinished);

        AssertRefused(model, new RecordStep.Unblock(Revert) { Attempt = first.Attempt }, "has lost guest 'vm'");
        Assert.All([first.Attempt, (Guid?)null], attempt =>
            Assert.Throws<Refusal>(() => model.Site.Step(model.Home, new EndRollback("vm", archive) { Attempt = attempt })));
        Assert.Contains(Revert, Assert.Throws<Refusal>(() => model.Start(model.Home)).Message);
        model.Stop(model.Other, force: true);
        model.Site.Step(model.Home, new EndRollback("vm", archive) { Attempt = second.Attempt });
        model.Start(model.Home);
    }

    [Fact]
    public void H35_a_claim_delays_neither_a_restart_nor_a_forced_stop()
    {
        using var model = new RestartModel();
        Step(model, new RecordStep.Claim(first with { Host = model.Home.Name }, []));

        model.Home.PowerOff();
        model.Pass(200);
        Assert.Equal([model.Other.Name], model.RunsOn);

        model.Stop(model.Other, force: true);
        Assert.Empty(model.RunsOn);
    }

    [Fact]
    public void A_forced_stop_also_ends_the_QEMU_on_a_migrations_destination()
    {
        using var model = new RestartModel(isMarked: false);
        model.BeginMigration(model.Home, model.Other);

        model.Stop(model.Home, force: true);

        Assert.Empty(model.RunsOn);
    }

    static GuestClaim ClaimOf(int number) => new("guest-revert", new(number, 0, 0, new byte[8]), Revert, "host1", "d", $"disk-1-{number}");

    static RestartModel Stopped(Action<GuestWorld>? prepare = null)
    {
        var model = new RestartModel(isMarked: false, prepare: prepare);
        model.Stop(model.Home);
        return model;
    }

    static GuestRecordReply Step(RestartModel model, RecordStep step) =>
        model.World.Await(model.Home.CallAsync(node => node.Definitions!.StepAsync("vm", step))).Record;

    static void AssertRefused(RestartModel model, RecordStep step, string words) =>
        Assert.Contains(words, Assert.Throws<Refusal>(() => Step(model, step)).Message);
}
