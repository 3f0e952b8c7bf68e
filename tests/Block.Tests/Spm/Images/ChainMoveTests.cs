using OvirtSpm.Contracts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Images;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.Block.Tests.Spm.Images;

/// <summary>Moves of the disk "db", which has the snapshots a and b on the template "base".</summary>
public sealed class ChainMoveTests
{
    const int Host = 5;
    const ulong Operation = 0x77;
    const string Whole = "base db db@a db@b";

    static readonly string task = LiveMark.TaskOf(Host, Operation);
    static readonly Progress<double> unseen = new();
    static readonly Lazy<Task<MemoryLun>> full = new(FillAsync), empty = new(() => TestDomain.LunAsync(MovePools.There, 4L << 20));

    [Fact]
    public async Task A_template_is_copied_once_and_stays_for_the_other_disks()
    {
        var (source, target) = (await LeadAsync(await full.Value), await LeadAsync(await empty.Value));
        await source.Creation.CreateAsync(TestTerm.Request(Guid.NewGuid(), bytes: 0) with { Alias = "web", Parent = "base", Image = null });
        var move = new VolumeMove(source.Leaving, target.Arriving);

        await move.RunAsync("db", unseen, default);
        Assert.Equal(("base web", Whole), (Usable(source), Usable(target)));
        await move.RunAsync("web", unseen, default);

        Assert.Equal(("base", $"{Whole} web"), (Usable(source), Usable(target)));
        Assert.Equal([1, 2, 3, 4], await ReadAsync(target, "db"));
        Assert.Equal([1, 0, 0, 0], await ReadAsync(target, "web"));
    }

    [Fact]
    public async Task Another_template_with_the_same_uuid_does_not_become_the_base_of_a_disk()
    {
        var (source, target) = (await LeadAsync(await full.Value), await LeadAsync(await empty.Value));
        var other = TestTerm.Request(source.Work.Find("base").Uuid, bytes: 8 << 20) with { Alias = "other", Image = $"{Guid.NewGuid()}" };
        await new ImageLabels(target.Work).MakeTemplateAsync(await target.Creation.CreateAsync(other));

        var move = new VolumeMove(source.Leaving, target.Arriving);
        Assert.Contains("a different volume", (await Assert.ThrowsAsync<Refusal>(() => move.RunAsync("db", unseen, default))).Message);
        Assert.Equal((Whole, "other"), (Usable(source), Usable(target)));
    }

    [Fact]
    public async Task A_template_that_was_made_of_a_leftover_is_not_taken_for_its_copy()
    {
        var (source, target) = (await LeadAsync(await full.Value), await LeadAsync(await empty.Value));
        var (move, template) = (new VolumeMove(source.Leaving, target.Arriving), source.Work.Find("base"));
        await move.ReplicateAsync("base", unseen, default);
        await source.Work.WriteSlotAsync(template, slot => slot.WithDiskId(SeparatedId.For(template, Guid.Empty)));

        Assert.Contains("a different volume", (await Assert.ThrowsAsync<Refusal>(() => move.RunAsync("db", unseen, default))).Message);
    }

    [Fact]
    public async Task Requests_for_the_same_template_share_one_copy()
    {
        var (source, target) = (await LeadAsync(await full.Value), await LeadAsync(await empty.Value));
        var writable = new TaskCompletionSource();
        target.Lun.BeforeWrite = (_, _) => writable.Task;

        var copies = Enumerable.Range(0, 3)
            .Select(_ => new VolumeMove(source.Leaving, target.Arriving).ReplicateAsync("base", unseen, default)).ToList();
        writable.SetResult();

        await Task.WhenAll(copies);
        Assert.Equal("base", Usable(target));
    }

    [Theory]
    [InlineData("source")]
    [InlineData("target")]
    [InlineData("target, rolling back")]
    [Trait("suite", "sim")]
    public async Task Wherever_an_SPM_dies_in_a_live_move_its_domain_has_the_disk_with_all_snapshots_or_none_of_it(string side)
    {
        var (source, copied) = (await LeadAsync(await full.Value), await LeadAsync(await empty.Value));
        await new VolumeMove(source.Leaving, copied.Arriving).ReplicateAsync("db@b", unseen, default);
        await copied.EndAsync();
        HashSet<string> outcomes = [];
        for (var (writes, dies) = (0, true); dies; writes++)
        {
            var dying = await TestDomain.LeadAsync((side == "source" ? await full.Value : copied.Lun).Copy(), epoch: 4);
            dying.Lun.DiesAfter = dying.Lun.Writes + writes;
            dies = await TestDomain.DiesAsync(() => MoveAsync(dying, source.Work.Find("db"), side));
            Assert.InRange(writes, 0, 200);

            var next = await TestDomain.LeadAsync(dying.Lun.Copy(), epoch: 5, host: 2);
            await new Storage.Block.Domain.ActivationMaps(next.Domain, 1, TestDomain.ThisMachine).AdoptAsync(2);
            await next.MapsOf(Host).AdoptAsync(2);
            await next.Recovery.RunOnceAsync();
            await next.Live.RecoverOnceAsync();

            var hasDisk = await new DecisionStore(next.Domain).HasAsync(Host, Operation) != (side == "source");
            var at = $"after {writes} writes: {Usable(next)}; {string.Join("; ", next.Notes)}";
            Assert.True(Usable(next) == (hasDisk ? Whole : "base"), at);
            // Unclaimed copies are replaced by the next attempt.
            Assert.All(next.Work.Volumes, one => Assert.True(one.Mark is null && (one.IsUsable || one.Tags.MovedFrom is not null), at));
            Assert.Equal(hasDisk ? [1, 2, 3, 4] : [1, 0, 0, 0], await ReadAsync(next, hasDisk ? "db" : "base"));
            outcomes.Add(Usable(next));
        }
        Assert.Equal(side is "source" or "target" ? 2 : 1, outcomes.Count);
    }

    static async Task MoveAsync(TestTerm term, VolumeInfo disk, string side)
    {
        var slot = disk.Slot!;
        if (side == "source")
        {
            await term.MapsOf(Host).SetAsync(disk.Tags.Slot!.Value, ActivationMode.ReadWrite, 1);
            await term.Live.StepAsync(new LiveStep.Departure(disk.Uuid) { Task = task });
            await term.Live.StepAsync(new LiveStep.Departure(disk.Uuid, WithSnapshots: true) { Task = task });
            await term.MapsOf(Host).SetAsync(disk.Tags.Slot!.Value, ActivationMode.Inactive, 1);
        }
        else
        {
            var step = new LiveStep.Arrival(disk.Uuid, slot.Image, slot.CapacityBytes, "cow", slot.Description, disk.Parent);
            await term.Live.StepAsync(step with { Task = task });
            await term.Live.StepAsync(step with { Task = task });
            await term.Cells.WriteAsync(term.Work.Layer(term.Work.Find("db")), 3, 4);
        }
        await new DecisionStore(term.Domain).ChangeAsync(Host, 1, _ => side is "source" or "target" ? [Operation] : []);
        await term.Live.StepAsync(new LiveStep.End(LiveEnding.Settled) { Task = task });
    }

    static Task<TestTerm> LeadAsync(MemoryLun lun) => TestDomain.LeadAsync(lun.Copy(), epoch: 3);

    static string Usable(TestTerm term) =>
        string.Join(' ', term.Work.Volumes.Where(one => one.IsUsable).Select(one => one.Alias).Order(StringComparer.Ordinal));

    static async Task<byte[]> ReadAsync(TestTerm term, string volume) =>
        (await term.Cells.ReadAsync([.. term.Work.Chain(term.Work.Find(volume)).Select(term.Work.Layer)]))[..4];

    static async Task<MemoryLun> FillAsync()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync(TestDomain.Uuid, 4L << 20));
        var template = await term.Creation.CreateAsync(TestTerm.Request(Guid.NewGuid(), bytes: 8 << 20) with { Alias = "base" });
        await term.Cells.WriteAsync(term.Work.Layer(template), 0, 1);
        await new ImageLabels(term.Work).MakeTemplateAsync(template);
        var disk = TestTerm.Request(Guid.NewGuid(), bytes: 0) with { Alias = "db", Parent = "base", Image = null };
        await term.Cells.WriteAsync(term.Work.Layer(await term.Creation.CreateAsync(disk)), 1, 2);
        await term.Cells.WriteAsync(term.Work.Layer(await term.Live.TakeSnapshotAsync(new("a") { Volume = "db" })), 2, 3);
        await term.Cells.WriteAsync(term.Work.Layer(await term.Live.TakeSnapshotAsync(new("b") { Volume = "db" })), 3, 4);
        await term.EndAsync();
        return term.Lun;
    }
}
