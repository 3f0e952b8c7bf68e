using OvirtSpm.Contracts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.Block.Tests.Spm;

/// <summary>R52: the second overlay on a parent moves to another domain, after the first one was deleted.</summary>
public sealed class CarriedParentTests
{
    const int Host = 5;
    const ulong Operation = 1;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Neither_the_parent_nor_its_copy_claims_the_id_of_the_first_overlay(bool isRestored)
    {
        var (pool, term, _) = await TestPool.LeadAsync();
        var parent = await pool.AskAsync(NewVolume("db", null));
        await pool.AskAsync(NewVolume("first", "db"));
        var second = Guid.Parse((await pool.AskAsync(NewVolume("second", "db"))).Volume);
        await pool.AskAsync(new DeleteVolumeRequest("first"));
        if (isRestored)
        {
            await pool.AskAsync(NewVolume("first", null) with { Image = parent.Image });
        }
        var (task, slot) = (LiveMark.TaskOf(Host, Operation), term.Work.Find("second").Tags.Slot!.Value);
        await term.MapsOf(Host).SetAsync(term.Work.Find("db").Tags.Slot!.Value, ActivationMode.ReadOnly, 1);
        await term.MapsOf(Host).SetAsync(slot, ActivationMode.ReadWrite, 1);

        await pool.AskAsync(new LiveStep.Departure(second, WithSnapshots: true) { Task = task });
        var ofCopy = term.Work.Find("db").Slot.DiskId();
        await new DecisionStore(term.Domain).ChangeAsync(Host, 1, _ => [Operation]);
        await term.MapsOf(Host).SetAsync(slot, ActivationMode.Inactive, 1);
        await pool.AskAsync(new LiveStep.End(LiveEnding.Settled) { Task = task });

        Assert.NotNull(ofCopy);
        Assert.Distinct([parent.Disk, $"{ofCopy}", (await pool.AskAsync(new GetVolumeRequest("db"))).Disk]);
    }

    static CreateVolumeRequest NewVolume(string alias, string? parent) =>
        new($"{Guid.NewGuid()}", null, 64 << 20, "cow", alias, Parent: parent);
}
