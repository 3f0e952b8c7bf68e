using OvirtSpm.Contracts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Spm;

/// Deleting a disk with its snapshots removes its own chain and nothing else.
public sealed class DiskRemovalTests
{
    static readonly DeleteVolumeRequest whole = new("db", WithSnapshots: true);

    [Fact]
    public async Task Every_snapshot_is_wiped_discarded_and_counted_and_the_template_stays()
    {
        var (pool, _, imager) = await TestPool.LeadAsync();
        var template = await CreateAsync(pool);
        await pool.AskAsync(new VolumeChange.MakeTemplate { Volume = template.Volume });
        var chain = await ChainAsync(pool, template);
        var (bytes, progress) = (chain.Sum(volume => volume.AllocatedBytes), new List<double>());

        var deleted = await pool.AskAsync(whole with { Wipe = true, Discard = true }, new Told(progress.Add));

        Assert.Equal((chain[0].Volume, "db", bytes), (deleted.Volume, deleted.Alias, deleted.FreedBytes));
        Assert.Equal((bytes, bytes), (imager.Zeroed.Sum(run => run.LengthBytes), imager.Discarded.Sum(run => run.LengthBytes)));
        Assert.Equal(["memory"], deleted.NotDiscarded);
        Assert.Equal(progress.Order(), progress);
        Assert.Equal(1, progress[^1]);
        await AssertLeftAsync(pool, template);
    }

    [Fact]
    public async Task Snapshots_are_kept_by_default()
    {
        var (pool, _, _) = await TestPool.LeadAsync();
        var chain = await ChainAsync(pool);
        await pool.AskAsync(new DeleteVolumeRequest("db"));
        await AssertLeftAsync(pool, chain[1], chain[2]);
    }

    [Fact]
    public async Task A_snapshot_that_another_volume_depends_on_stays()
    {
        var (pool, _, _) = await TestPool.LeadAsync();
        var chain = await ChainAsync(pool);
        var branch = await CreateAsync(pool, chain[2]);
        await pool.AskAsync(whole);
        await AssertLeftAsync(pool, chain[2], branch);
    }

    [Fact]
    public async Task A_snapshot_that_gains_a_child_during_the_deletion_stays()
    {
        var (pool, _, imager) = await TestPool.LeadAsync();
        var chain = await ChainAsync(pool);
        VolumeReply? branch = null;
        imager.Discarding = async () => branch ??= await CreateAsync(pool, chain[2]);
        await pool.AskAsync(whole with { Discard = true });
        await AssertLeftAsync(pool, chain[2], branch!);
    }

    [Fact]
    public async Task Nothing_is_deleted_while_a_snapshot_is_active()
    {
        var (pool, term, _) = await TestPool.LeadAsync();
        var chain = await ChainAsync(pool);
        await ActivateAsync(term, chain[2]);

        Assert.Equal(RefusalCode.Conflict, (await Assert.ThrowsAsync<Refusal>(() => pool.AskAsync(whole))).Code);
        await AssertLeftAsync(pool, chain);
    }

    [Fact]
    public async Task A_deletion_that_stops_half_way_names_the_snapshot_to_continue_with()
    {
        var (pool, term, imager) = await TestPool.LeadAsync();
        var chain = await ChainAsync(pool);
        imager.Discarding = () => ActivateAsync(term, chain[2]);

        var refused = await Assert.ThrowsAsync<Refusal>(() => pool.AskAsync(whole with { Discard = true }));
        Assert.Contains($"--with-snapshots {chain[2].Volume}", refused.Message);
        await AssertLeftAsync(pool, chain[2]);
    }

    [Fact]
    public async Task R24_a_repeated_request_does_not_touch_a_new_disk_with_the_same_alias()
    {
        var (pool, _, _) = await TestPool.LeadAsync();
        var request = whole with { Request = TestPool.Request };
        var first = await ChainAsync(pool);
        await pool.AskAsync(request);
        var second = await ChainAsync(pool);

        Assert.Equal(first[0].Volume, (await pool.AskAsync(request)).Volume);
        await AssertLeftAsync(pool, second);
    }

    [Fact]
    public async Task R52_a_branch_without_a_label_does_not_inherit_the_id_of_the_deleted_disk()
    {
        var (pool, term, _) = await TestPool.LeadAsync();
        var first = await CreateAsync(pool, alias: "db");
        await pool.AskAsync(new VolumeChange.CreateSnapshot("monday") { Volume = "db" });
        var branch = await CreateAsync(pool, first, "trial");
        // Release 1.1.0 wrote no label.
        await term.Term.Volumes.ChangeSlotAsync(branch.Slot!.Value, Guid.Parse(branch.Volume), slot => slot.WithDiskId(null));

        await pool.AskAsync(whole);

        Assert.Equal(branch.Volume, (await pool.AskAsync(new GetVolumeRequest("trial"))).Disk);
        await Assert.ThrowsAsync<Refusal>(() => pool.AskAsync(new GetVolumeRequest(first.Image)));
    }

    /// <returns>The disk 'db' and two snapshots, top first.</returns>
    static async Task<VolumeReply[]> ChainAsync(BlockStoragePool pool, VolumeReply? template = null)
    {
        var oldest = await CreateAsync(pool, template);
        var newest = await CreateAsync(pool, oldest);
        return [await CreateAsync(pool, newest, "db"), newest, oldest];
    }

    static Task<VolumeReply> CreateAsync(BlockStoragePool pool, VolumeReply? parent = null, string? alias = null) =>
        pool.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 64 << 20, "cow", alias, Parent: parent?.Volume));

    static async Task ActivateAsync(TestTerm term, VolumeReply volume) =>
        await term.MapsOf(7).SetAsync(volume.Slot!.Value, ActivationMode.ReadOnly, 1);

    static async Task AssertLeftAsync(BlockStoragePool pool, params VolumeReply[] expected) => Assert.Equal(
        expected.Select(volume => volume.Volume).Order(),
        (await pool.AskAsync(new ListVolumesRequest())).Select(volume => volume.Volume).Order());
}
