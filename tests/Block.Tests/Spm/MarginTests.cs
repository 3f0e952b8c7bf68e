using OvirtSpm.Contracts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Block.Tests.Spm;

/// <summary>R46: a domain without a reserve, in which two extents are free above the margin.</summary>
public sealed class MarginTests : IAsyncLifetime
{
    const long Extent = 128L << 20;

    TestTerm term = null!;
    Guid guest, thin, raw;
    long marginExtents;

    long FreeExtents => term.Term.Volumes.Group.FreeExtents;

    public async ValueTask InitializeAsync()
    {
        term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        (guest, thin) = (await term.CreateAsync(bytes: 16L << 30), await term.CreateAsync(bytes: 16L << 30));
        raw = await term.CreateAsync("raw", Extent);
        var space = await term.Work.SpaceAsync();
        marginExtents = (space.FreeBytes - space.MaintenanceBytes) / Extent;
        Assert.True(marginExtents > 0);
        await GrowGuestAsync(FreeExtents - marginExtents - 2);
    }

    public async ValueTask DisposeAsync() => await term.EndAsync();

    [Theory]
    [InlineData("raw disk")]
    [InlineData("raw import")]
    [InlineData("raw extend")]
    [InlineData("manual extend")]
    public async Task R46_a_large_allocation_takes_the_margin_only_while_no_guest_runs(string kind)
    {
        using var file = TestSource.Of(1 << 20);
        term.Transfer = new ScriptedTransfer();
        Task AllocateAsync() => kind switch
        {
            "raw disk" => term.CreateAsync("raw", 3 * Extent),
            "raw import" => term.Creation.CreateAsync(
                TestTerm.Request(Guid.NewGuid(), "raw", 3 * Extent), outside: new ImageOrigin.FileOf(file)),
            _ => term.Extension.ExtendAsync(new(4 * Extent, null, null, null) { Volume = $"{(kind == "raw extend" ? raw : thin)}" }),
        };
        await SetGuestAsync(ActivationMode.ReadWrite);

        var refused = await Assert.ThrowsAsync<Refusal>(AllocateAsync);

        Assert.Equal((RefusalCode.NoSpace, marginExtents + 2), (refused.Code, FreeExtents));
        Assert.Contains("'spm domain set --reserve 1M'", refused.Message, StringComparison.Ordinal);
        await SetGuestAsync(ActivationMode.Inactive);
        await AllocateAsync();
        Assert.Equal(marginExtents - 1, FreeExtents);
    }

    [Fact]
    public async Task R46_an_upload_leaves_the_margin_to_a_guest_that_has_started_meanwhile()
    {
        var upload = new Upload(1 << 20, TimeSpan.FromHours(1), TimeProvider.System);
        var transfer = new ScriptedTransfer { Disk = new MemoryDisk(1 << 20) };
        term.Transfer = transfer;
        using var cancel = new CancellationTokenSource();
        var request = TestTerm.Request(Guid.NewGuid(), bytes: 4L << 30);
        var sent = term.Creation.CreateAsync(request, outside: new ImageOrigin.Sent(upload), stop: cancel.Token);
        await upload.Opened;
        await SetGuestAsync(ActivationMode.ReadWrite);

        await transfer.Grow!(2 * Extent);
        var refused = await Assert.ThrowsAsync<Refusal>(() => transfer.Grow!(3 * Extent));

        Assert.Contains("reserved for running guests", refused.Message, StringComparison.Ordinal);
        await GrowGuestAsync(marginExtents);
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => sent);
    }

    [Fact]
    public async Task R46_at_the_margin_a_clone_is_refused_but_a_snapshot_works()
    {
        await GrowGuestAsync(2);
        await SetGuestAsync(ActivationMode.ReadWrite);
        var clone = TestTerm.Request(Guid.NewGuid(), bytes: 0) with { Source = $"{thin}" };

        Assert.Equal(RefusalCode.NoSpace, (await Assert.ThrowsAsync<Refusal>(() => term.Creation.CreateAsync(clone))).Code);

        await term.Live.TakeSnapshotAsync(new VolumeChange.CreateSnapshot("monday") { Volume = $"{thin}" });
        Assert.Single(term.Work.Volumes, volume => volume.Parent == thin);
    }

    [Fact]
    public async Task R46_the_reserve_that_the_refusal_advises_replaces_the_margin()
    {
        await SetGuestAsync(ActivationMode.ReadWrite);
        await Storage.Block.Spm.SpaceSetting.SetAsync(term.Term, new SpaceRequest(ReserveMib: 1));

        await term.CreateAsync("raw", (FreeExtents - 1) * Extent);

        Assert.Equal(1, FreeExtents);
    }

    Task SetGuestAsync(ActivationMode mode) => term.Maps.SetAsync(term.Term.Volumes.Find(guest)!.Tags.Slot!.Value, mode, 1);

    Task<ExtendVolumeReply> GrowGuestAsync(long extents) => term.Extension.ExtendAsync(
        new ExtendVolumeRequest(term.Term.Volumes.Find(guest)!.AllocatedBytes + (extents * Extent), 1, 1, 2) { Volume = $"{guest}" });
}
