using OvirtSpm.Block.Tests.Spm;
using OvirtSpm.Contracts;
using OvirtSpm.Formats.Volume;
using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.Storage.Block.Offline;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Offline;

/// <summary>What a restore of earlier metadata says about the disks.</summary>
public sealed class RestoreChangesTests : IAsyncLifetime
{
    BlockStoragePool pool = null!;
    TestTerm term = null!;

    VolumeGroup Now => term.Term.Volumes.Group;

    public async ValueTask InitializeAsync()
    {
        (pool, term, _) = await TestPool.LeadAsync();
        await pool.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 1 << 30, "cow", "db"));
    }

    public ValueTask DisposeAsync() => pool.DisposeAsync();

    [Fact]
    public async Task A_disk_that_was_being_uploaded_is_named()
    {
        await pool.ImportVolumeAsync(
            new($"{Guid.NewGuid()}", null, 0, "cow", "new"), TestSource.Of(1 << 20), new Told(_ => { }), CancellationToken.None);
        var tags = term.Work.Find("new").Tags;
        var dump = await WithTagsAsync("new", VolumeTags.Created with { Slot = tags.Slot });

        Assert.Matches("^'new' .* would be incomplete again$", Assert.Single(await LossesAsync(dump)));
        Assert.Matches("^'new' .* has been completed since", Assert.Single(await RestoreLosses.FindAsync(term.Domain, dump)));
    }

    [Fact]
    public async Task A_merged_layer_that_would_return_and_the_disk_below_it_are_named()
    {
        var top = await pool.AskAsync(new VolumeChange.CreateSnapshot("monday") { Volume = "db" });
        var dump = Now;
        await pool.AskAsync(new VolumeChange.DeleteSnapshot("monday") { Volume = "db" });

        Assert.Collection(await LossesAsync(dump),
            loss => Assert.Equal($"'db' ({top.Parent}) would stop being its disk's top volume", loss),
            loss => Assert.StartsWith($"'db' ({top.Volume}) has been deleted since", loss, StringComparison.Ordinal));
        Assert.Contains(await RestoreLosses.FindAsync(term.Domain, dump), loss => loss.Contains("merge", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_wiped_disk_that_would_return_is_named()
    {
        var dump = Now;
        await pool.AskAsync(new DeleteVolumeRequest("db", Wipe: true));

        Assert.Contains("has been deleted since", Assert.Single(await LossesAsync(dump)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_snapshot_that_was_half_merged_since_does_not_become_intact_again()
    {
        var top = await pool.AskAsync(new VolumeChange.CreateSnapshot("monday") { Volume = "db" });
        var dump = Now;
        await term.Work.MarkPartAsync(term.Work.Find("db@monday"), Guid.Parse(top.Volume));

        Assert.StartsWith("'db@monday'", Assert.Single(await LossesAsync(dump)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_repair_is_named_but_is_no_loss_and_a_rename_is_no_change()
    {
        var dump = Now;
        await pool.AskAsync(new VolumeChange.Rename("shop") { Volume = "db" });
        Assert.Empty(await RestoreLosses.CompareAsync(term.Domain, dump, Now));

        var damaged = await WithTagsAsync("shop", term.Work.Find("shop").Tags with { Parent = null });
        Assert.False(Assert.Single(await RestoreLosses.CompareAsync(term.Domain, dump, damaged)).IsLoss);
    }

    async Task<List<string>> LossesAsync(VolumeGroup dump) =>
        [.. (await RestoreLosses.CompareAsync(term.Domain, dump, Now)).Where(change => change.IsLoss).Select(change => change.Text)];

    /// <returns>The metadata in which the volume has these tags for a moment.</returns>
    async Task<VolumeGroup> WithTagsAsync(string name, VolumeTags tags)
    {
        var volume = term.Work.Find(name);
        var (usual, other) = (volume.Tags.ToTags(), tags.ToTags());
        var changed = await term.Work.CommitAsync("tag", name, draft => draft.ReplaceTags(volume.Name, usual, other));
        await term.Work.CommitAsync("tag", name, draft => draft.ReplaceTags(volume.Name, other, usual));
        return changed;
    }
}
