using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Leases.OnDisk;
using OvirtSpm.Linux;
using OvirtSpm.Node.Offline;
using OvirtSpm.Storage.Block.Activation;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Offline;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Spm;

public sealed class OfflineTrimTests
{
    const long Extent = 128 << 20;

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    [InlineData(int.MaxValue)]
    public async Task The_trim_holds_the_lease_once_the_array_accepts_writes_and_keeps_the_other_disks(int stepsWhileFull)
    {
        var (lun, deleted, kept) = await PoolAsync();
        var domain = await PoolDomain.OpenAsync(lun.OpenAgain());
        List<bool> held = [];
        lun.BeforeWrite = async (lane, offset) =>
        {
            Assert.False(offset >= kept && offset < kept + Extent, "a volume's extent was discarded");
            if (lane == "data")
            {
                held.Add(await IsLeaseHeldAsync(domain));
            }
            else if (held.Count < stepsWhileFull)
            {
                throw new IOException($"the write failed: {Errno.Text(Errno.ENOSPC)}.", Errno.ENOSPC);
            }
        };
        var freeBytes = (await lun.ReadGroupAsync()).Group!.FreeExtents * Extent;

        var trimmed = await TrimAsync(lun);

        Assert.Equal(freeBytes, trimmed.Bytes);
        Assert.Equal(held.Select((_, step) => step >= stepsWhileFull), held);
        Assert.Equal([0, 7], [lun.Peek(deleted, 1)[0], lun.Peek(kept, 1)[0]]);
        Assert.False(await IsLeaseHeldAsync(domain));
    }

    [Fact]
    public async Task Nothing_is_discarded_if_the_writes_of_the_lease_fail_for_another_reason()
    {
        var (lun, deleted, _) = await PoolAsync();
        lun.BeforeWrite = (lane, _) => lane == "data" ? Task.CompletedTask : throw new IOException("the path is down");

        Assert.Contains("the path is down", (await Assert.ThrowsAsync<Refusal>(() => TrimAsync(lun))).Message);
        Assert.Equal(7, lun.Peek(deleted, 1)[0]);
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
        lun.BeforeWrite = (lane, _) =>
            lane == "data" && ++steps == 1 ? new ManualClock().JoinAsync(lun.OpenAgain(), 2, "other") : Task.CompletedTask;

        Assert.Contains("joined the pool", (await Assert.ThrowsAsync<Refusal>(() => TrimAsync(lun))).Message);
        Assert.Equal(1, steps);
    }

    [Theory]
    [InlineData("own", 7)]
    [InlineData("former", 0)]
    public async Task The_end_of_a_thin_disk_is_kept_if_a_guest_has_had_it_and_may_return(string stampedLv, int expected)
    {
        var lun = await TestDomain.LunAsync();
        var host = await TestDomain.LeadAsync(lun);
        var volume = await host.CreateAsync("cow", 1 << 20);
        var view = host.Term.Volumes.View();
        var lv = view.Group.Find($"{volume}")!;
        var start = VolumeExtension.Segments(view.Group, lv)[0].PvOffsetBytes;
        using var image = new MemoryStream();
        await new Qcow2Writer(image, 1 << 20).FinishAsync(default);
        lun.Poke(start, image.ToArray());
        lun.Poke(start + Extent / 2, [7]);
        var state = $"0:{(stampedLv == "own" ? $"{lv.Uuid}"[..6] : stampedLv)}:1";
        await WriteStamp.WriteAsync(host.Domain.Leases, view.Find(volume)!.Tags.Slot!.Value, $"2 1 0 {state} {Guid.Empty}");
        await host.EndAsync();

        await TrimAsync(lun.OpenAgain());

        Assert.Equal(expected, lun.Peek(start + Extent / 2, 1)[0]);
    }

    static Task<TrimReply> TrimAsync(MemoryLun lun)
    {
        var (machine, boot) = (Guid.NewGuid(), Guid.NewGuid());
        var ports = new OfflinePorts(
            TimeProvider.System, TimeProvider.System, new TestChoice(4713),
            id => new HostIdentity(id, OfflineHostIds.Name(id), "offline", machine, boot, "", "test"),
            _ => throw new InvalidOperationException("a trim creates no image"), _ => { });
        return OfflineTrim.RunAsync(() => lun, ports, wait: false, new Progress<double>(), default);
    }

    static async Task<bool> IsLeaseHeldAsync(IControlArea domain)
    {
        var sector = new byte[domain.SectorSize];
        await domain.Leases.ReadAsync(domain.SpmLeaseOffset, sector);
        Assert.Equal(RecordError.None, LeaderRecord.TryParse(LeaderKind.Resource, sector, out var leader));
        return leader!.Timestamp != 0;
    }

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
