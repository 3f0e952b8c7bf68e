using OvirtSpm.Contracts;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Block.Tests.Spm;

public sealed class VolumeImportTests
{
    const long Mib = 1L << 20;
    static readonly Guid volume = Guid.Parse("eeeeeeee-0000-0000-0000-000000000001");

    [Fact]
    public async Task Nobody_sees_a_volume_before_it_is_full_and_it_grows_while_it_is_filled()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        IReadOnlyList<VolumeReply> during = [];
        ScriptedTransfer? transfer = null;
        term.Transfer = transfer = new ScriptedTransfer
        {
            Import = async (_, _, _) =>
            {
                during = await TestDomain.VolumesAsync(term.Lun.Copy());
                await transfer!.Grow!(300 * Mib);
            },
        };
        using var file = TestSource.Of(1 << 30);
        var made = await term.Creation.CreateAsync(TestTerm.Request(volume, bytes: 0), outside: new ImageOrigin.FileOf(file));
        Assert.Equal("initializing", Assert.Single(during).State);
        Assert.Equal(128 * Mib, during[0].AllocatedBytes);
        Assert.Equal((1L << 30, 384 * Mib), (made.Slot!.CapacityBytes, made.AllocatedBytes));
    }

    /// What a raw image needs is not known before it was read: its zeros count as written.
    [Fact]
    public async Task One_that_does_not_fit_says_so_and_is_taken_back()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var free = term.Term.Worker.Current.FreeExtents;
        ScriptedTransfer? transfer = null;
        term.Transfer = transfer = new ScriptedTransfer
        {
            Import = (_, _, _) => transfer!.Grow!((free + 1) * 128 * Mib),
        };
        using var file = TestSource.Of(1L << 40);
        var told = await Assert.ThrowsAsync<Refusal>(() => term.Creation.CreateAsync(TestTerm.Request(volume, bytes: 0), outside: new ImageOrigin.FileOf(file)));
        Assert.Equal(RefusalCode.NoSpace, told.Code);
        Assert.Contains("the pool is full", told.Message, StringComparison.Ordinal);
        Assert.Equal(free, term.Term.Worker.Current.FreeExtents);
        Assert.Empty(await TestDomain.VolumesAsync(term.Lun.Copy()));
    }

    [Fact]
    public async Task Stopped_half_way_it_is_taken_back_and_its_slot_and_space_are_free_again()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var (free, group) = (term.Term.Worker.Current.FreeExtents, await term.Term.Volumes.ReserveSlotAsync(term.Maps));
        term.Term.Volumes.ReleaseSlot(group);
        using var cancelled = new CancellationTokenSource();
        var filling = new TaskCompletionSource();
        term.Transfer = new ScriptedTransfer
        {
            Import = async (_, _, stop) =>
            {
                filling.SetResult();
                await Task.Delay(Timeout.Infinite, stop);
            },
        };
        using var file = TestSource.Of(1 << 30);
        var importing = term.Creation.CreateAsync(TestTerm.Request(volume, bytes: 0), outside: new ImageOrigin.FileOf(file), stop: cancelled.Token);
        await filling.Task;
        Assert.Single(await TestDomain.VolumesAsync(term.Lun.Copy()));
        await cancelled.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => importing);
        Assert.Empty(await TestDomain.VolumesAsync(term.Lun.Copy()));
        Assert.Equal((free, group), (term.Term.Worker.Current.FreeExtents, await term.Term.Volumes.ReserveSlotAsync(term.Maps)));
        Assert.True(term.Maps.TryHold(group));
    }

    [Fact]
    public async Task A_stop_that_comes_when_it_is_full_still_takes_it_back_and_one_that_comes_later_does_nothing()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        using var early = new CancellationTokenSource();
        term.Transfer = new ScriptedTransfer { Import = (_, _, _) => early.CancelAsync() };
        using var file = TestSource.Of(1 << 30);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => term.Creation.CreateAsync(TestTerm.Request(volume, bytes: 0), outside: new ImageOrigin.FileOf(file), stop: early.Token));
        Assert.Empty(await TestDomain.VolumesAsync(term.Lun.Copy()));

        term.Transfer = new ScriptedTransfer();
        using var late = new CancellationTokenSource();
        var made = await term.Creation.CreateAsync(TestTerm.Request(volume, bytes: 0), outside: new ImageOrigin.FileOf(file), stop: late.Token);
        await late.CancelAsync();
        Assert.Equal("ready", Assert.Single(await TestDomain.VolumesAsync(term.Lun.Copy())).State);
        Assert.Equal(1L << 30, made.Slot!.CapacityBytes);
    }

    [Fact]
    public async Task A_raw_volume_reads_as_zeros_behind_the_disk_that_fills_it()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        using var file = TestSource.Of((200 * Mib) + 1000);
        var made = await term.Creation.CreateAsync(TestTerm.Request(volume, "raw", 0), outside: new ImageOrigin.FileOf(file));
        Assert.Equal(256 * Mib, made.Slot!.CapacityBytes);
        // From the last 4 KiB that the disk fills: its end is inside a sector.
        Assert.Equal(56 * Mib, term.Zeroed.Sum(segment => segment.LengthBytes));
    }

    [Fact]
    public async Task A_disk_larger_than_what_was_asked_for_is_refused_before_anything_is_written()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var writes = term.Lun.Writes;
        using var file = TestSource.Of(1 << 30);
        var refusal = await Assert.ThrowsAsync<Refusal>(() => term.Creation.CreateAsync(TestTerm.Request(volume, bytes: 512 * Mib), outside: new ImageOrigin.FileOf(file)));
        Assert.Contains("the end of its disk would be lost", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(writes, term.Lun.Writes);
    }
}
