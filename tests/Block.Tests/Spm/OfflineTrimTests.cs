using OvirtSpm.Contracts;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Offline;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Spm;

public sealed class OfflineTrimTests
{
    const long Extent = 128 << 20;

    [Fact]
    public async Task A_full_array_gets_the_space_of_a_deleted_disk_without_a_write_and_keeps_the_other_disks()
    {
        var (lun, deleted, kept) = await PoolAsync();
        List<string> lanes = [];
        lun.BeforeWrite = (lane, offset) =>
        {
            Assert.False(offset >= kept && offset < kept + Extent, "a volume's extent was discarded");
            lanes.Add(lane);
            return Task.CompletedTask;
        };
        var freeBytes = (await lun.ReadGroupAsync()).Group!.FreeExtents * Extent;

        var trimmed = await TrimAsync(lun);

        Assert.Equal(freeBytes, trimmed.Bytes);
        Assert.Equal(["data"], lanes.Distinct());
        Assert.Equal([0, 7], [lun.Peek(deleted, 1)[0], lun.Peek(kept, 1)[0]]);
    }

    [Fact]
    public async Task Nothing_is_discarded_while_a_host_is_in_the_domain()
    {
        var (lun, deleted, _) = await PoolAsync();
        await new ManualClock().JoinAsync(lun.OpenAgain(), 2, "other");

        Assert.Contains("Stop that node", (await Assert.ThrowsAsync<Refusal>(() => TrimAsync(lun))).Message);
        Assert.Equal(7, lun.Peek(deleted, 1)[0]);
    }

    [Fact]
    public async Task The_trim_ends_before_its_next_step_when_a_host_joins()
    {
        var (lun, _, _) = await PoolAsync();
        var steps = 0;
        lun.BeforeWrite = (_, _) => ++steps == 1 ? new ManualClock().JoinAsync(lun.OpenAgain(), 2, "other") : Task.CompletedTask;

        Assert.Contains("joined the pool", (await Assert.ThrowsAsync<Refusal>(() => TrimAsync(lun))).Message);
        Assert.Equal(1, steps);
    }

    static Task<TrimReply> TrimAsync(MemoryLun lun) =>
        OfflineTrim.RunAsync(lun, TimeProvider.System, wait: false, new Progress<double>(), default);

    /// <returns>The offsets of a deleted and a remaining volume, which both still have data.</returns>
    static async Task<(MemoryLun Lun, long Deleted, long Kept)> PoolAsync()
    {
        var lun = await TestDomain.LunAsync();
        var host = await TestDomain.LeadAsync(lun);
        Guid[] volumes = [await host.CreateAsync("raw", Extent), await host.CreateAsync("raw", Extent)];
        var group = host.Term.Volumes.Group;
        var offsets = Array.ConvertAll(volumes, volume => VolumeExtension.Segments(group, group.Find($"{volume}")!)[0].PvOffsetBytes);
        await host.Removal.DeleteAsync($"{volumes[0]}");
        await host.EndAsync();
        Array.ForEach(offsets, offset => lun.Poke(offset, [7]));
        return (lun.OpenAgain(), offsets[0], offsets[1]);
    }
}
