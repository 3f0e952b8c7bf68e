using OvirtSpm.Contracts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Images;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.Block.Tests.Spm.Recovery;

/// <summary>The SPM's part in snapshots and in work on running guests. Disk "db" has the snapshots a and b, disk "log" has none.</summary>
public sealed class LiveOperationTests
{
    const int Host = 5;
    const ulong Operation = 0x1234;
    const string Before = "db db@b db@a, log";

    static readonly string task = LiveMark.TaskOf(Host, Operation);
    static readonly Lazy<Task<MemoryLun>> prepared = new(PrepareAsync);

    [Theory]
    [InlineData("snapshot", "db db@c db@b db@a, log log@c")]
    [InlineData("commit top", "db db@a, log")]
    [InlineData("commit middle", "db db@b, log")]
    [InlineData("pull", "db db@a, log")]
    [InlineData("stopped snapshot", "db db@c db@b db@a, log log@c")]
    [InlineData("stopped pull", "db db@a, log")]
    [InlineData("revert", "db db@a, log")]
    [Trait("sweep", "sim")]
    public async Task Wherever_the_SPM_dies_the_verdict_decides(string operation, string after)
    {
        HashSet<string> outcomes = [];
        for (var (writes, dies) = (0, true); dies; writes += Sweep.Stride(7))
        {
            var dying = await TestDomain.LeadAsync((await prepared.Value).Copy(), epoch: 3);
            dying.Lun.DiesAfter = dying.Lun.Writes + writes;
            dies = await TestDomain.DiesAsync(() => ActAsync(dying, operation));
            Assert.InRange(writes, 0, 150);

            // The guest's host has died with it, and both are back.
            var next = await TestDomain.LeadAsync(dying.Lun.Copy(), epoch: 4, host: 2);
            await new ActivationMaps(next.Domain, 1, TestDomain.ThisMachine).AdoptAsync(2);
            await next.MapsOf(Host).AdoptAsync(2);
            AssertMarkedVolumesAreBusy(next.Work.Volumes, writes);
            await next.Recovery.RunOnceAsync();
            await next.Live.RecoverOnceAsync();

            var chains = ((string[])["db", "log"]).Select(disk => next.Work.Chain(next.Work.Find(disk))).ToList();
            var found = string.Join(", ", chains.Select(chain => string.Join(' ', chain.Select(volume => volume.Alias))));
            var isDecided = !dies
                || (operation is "stopped snapshot" or "stopped pull" or "revert" ? found == after
                : await new DecisionStore(next.Domain).HasAsync(Host, Operation));
            Assert.True(found == (isDecided ? after : Before), $"after {writes} writes: {found}; {string.Join("; ", next.Notes)}");
            Assert.Equal(chains.Sum(chain => chain.Count), next.Work.Volumes.Count);
            Assert.All(next.Work.Volumes, volume => Assert.True(volume is { IsUsable: true, Mark: null } && volume.Tags.Parent == volume.Parent, $"after {writes} writes: {volume.Alias} {volume.Mark}"));
            Assert.Equal(operation == "revert" && isDecided ? [1, 0, 0] : new byte[] { 1, 2, 3 }, (await next.Cells.ReadAsync([.. chains[0].Select(next.Work.Layer)]))[..3]);
            outcomes.Add(found);
        }
        Assert.Equal(2, outcomes.Count);
    }

    /// <summary>A guest's start waits for a marked disk, but fails at once with any other refusal.</summary>
    static void AssertMarkedVolumesAreBusy(IReadOnlyList<VolumeInfo> all, int writes)
    {
        foreach (var marked in all.Where(volume => volume.Mark is not null))
        {
            var refusal = Assert.Throws<Refusal>(() => GuestDisk.Chain(GuestDisk.Usable(marked, readOnly: true, all), all));
            Assert.True(refusal.Reason == LiveMarks.Busy, $"after {writes} writes: {refusal.Message}");
        }
    }

    [Fact]
    public async Task A_marked_disk_is_left_to_its_host_and_refused_to_everybody_else()
    {
        var term = await TestDomain.LeadAsync((await prepared.Value).Copy(), epoch: 3);
        var step = new LiveStep.Join(term.Work.Find("db").Uuid, Pulls: false, DeletesSnapshot: true) { Task = task };
        Assert.Contains("no longer active on host id 5", (await Assert.ThrowsAsync<Refusal>(() => term.Live.StepAsync(step))).Message);

        await UseAsync(term, ActivationMode.ReadWrite);
        await term.Live.StepAsync(step);
        await term.Live.StepAsync(step);
        await term.Live.RecoverOnceAsync();

        Assert.Equal(LiveMarks.Busy, Assert.Throws<Refusal>(() => GuestDisk.Chain(term.Work.Find("db"), term.Work.Find)).Reason);
        Assert.Throws<Refusal>(() => ImageOrigin.Copy("db@b", term.Work));
        await term.Live.StepAsync(new LiveStep.End(LiveEnding.Untouched) { Task = task });
        Assert.Equal(2, ImageOrigin.Copy("db@b", term.Work).Chain.Count);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_verdict_survives_one_damaged_copy_and_two_are_not_taken_for_none(int copy)
    {
        var domain = await PoolDomain.OpenAsync(await TestDomain.LunAsync());
        var (verdicts, garbage) = (new DecisionStore(domain), Enumerable.Repeat((byte)7, 512).ToArray());
        await verdicts.ChangeAsync(Host, 1, _ => []);
        await verdicts.ChangeAsync(Host, 1, _ => [Operation]);

        await domain.Spm.WriteAsync(domain.Layout.DecisionOffsetBytes(Host, copy), garbage);
        Assert.True(await verdicts.HasAsync(Host, Operation));
        await domain.Spm.WriteAsync(domain.Layout.DecisionOffsetBytes(Host, 1 - copy), garbage);
        Assert.Equal(RefusalCode.Damaged, (await Assert.ThrowsAsync<Refusal>(() => verdicts.HasAsync(Host, Operation))).Code);
    }

    static async Task ActAsync(TestTerm term, string operation)
    {
        if (operation == "stopped pull")
        {
            await term.Live.PullAsync(new VolumeChange.Pull("b") { Volume = "db" }, null);
            return;
        }
        if (operation is "stopped snapshot" or "revert")
        {
            await (operation == "revert" ? term.Live.RevertAsync(new("a") { Volume = "db" }) : term.Live.TakeSnapshotAsync(new("c", ["log"]) { Volume = "db" }));
            return;
        }
        var chain = term.Work.Chain(term.Work.Find(operation == "commit middle" ? "db@b" : "db"));
        await UseAsync(term, ActivationMode.ReadWrite);
        LiveStep step = operation == "snapshot"
            ? new LiveStep.Overlays("c", [new(chain[0].Uuid, Guid.NewGuid(), 0), new(term.Work.Find("log").Uuid, Guid.NewGuid(), 0)])
            : new LiveStep.Join(chain[0].Uuid, operation == "pull", DeletesSnapshot: true);
        await term.Live.StepAsync(step with { Task = task });
        if (step is LiveStep.Join join)
        {
            await term.Cells.CommitAsync([.. (join.Pulls ? chain.Take(2).Reverse() : chain).Select(term.Work.Layer)], () => true, new Progress<double>(), default);
        }
        await new DecisionStore(term.Domain).ChangeAsync(Host, 1, _ => [Operation]);
        await UseAsync(term, ActivationMode.Inactive);
        await term.Live.StepAsync(new LiveStep.End(LiveEnding.Abandoned) { Task = task });
    }

    static async Task UseAsync(TestTerm term, ActivationMode mode)
    {
        foreach (var volume in term.Work.Volumes)
        {
            await term.MapsOf(Host).SetAsync(volume.Tags.Slot!.Value, mode, 1);
        }
    }

    static async Task<MemoryLun> PrepareAsync()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        await term.Creation.CreateAsync(TestTerm.Request(Guid.NewGuid()) with { Alias = "log", Image = null });
        await term.Cells.WriteAsync(term.Work.Layer(await term.Creation.CreateAsync(TestTerm.Request(Guid.NewGuid()) with { Alias = "db" })), 0, 1);
        await term.Cells.WriteAsync(term.Work.Layer(await term.Live.TakeSnapshotAsync(new("a") { Volume = "db" })), 1, 2);
        await term.Cells.WriteAsync(term.Work.Layer(await term.Live.TakeSnapshotAsync(new("b") { Volume = "db" })), 2, 3);
        await term.EndAsync();
        return term.Lun;
    }
}
