using OvirtSpm.Contracts;
using OvirtSpm.DataPath;
using OvirtSpm.Linux.Maps;
using OvirtSpm.LvmMetadata.Edit;
using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.LvmMetadata.Store;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Spm.Recovery;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.Tests.Doubles.Activation;
using OvirtSpm.VolumeOps.Devices;
using static OvirtSpm.Block.Tests.Spm.Devices.ThreeLuns;

namespace OvirtSpm.Block.Tests.Spm.Devices;

public sealed class DeviceRetirementTests
{
    [Fact]
    [Trait("sweep", "sim")]
    public async Task Wherever_the_SPM_dies_the_disk_is_whole_and_the_next_one_retires_the_LUN()
    {
        for (var (writes, died) = (0, true); died; writes += Sweep.Stride(7))
        {
            var pool = await LeadAsync();
            pool.Luns[0].DiesAfter = pool.Luns[0].Writes + writes;
            died = await TestDomain.DiesAsync(() => RetireAsync(pool));

            var next = await pool.SuccessorAsync();
            await next.VerifyAsync();
            await (next.Group.PhysicalVolumes.Length == 3 ? RetireAsync(next) : Task.CompletedTask);

            await next.VerifyAsync();
            var described = (await PoolDomain.OpenAsync(next.Luns[0])).Description.PhysicalVolumes;
            Assert.Equal([("a", 0), ("c", described[0].ExtentCount)], described.Select(entry => (entry.Guid, entry.MapOffset)));
        }
    }

    [Fact]
    public async Task A_segment_is_split_over_the_free_extents_that_there_are()
    {
        var pool = await LeadAsync();
        await pool.Term.Term.CommitAsync("fill", "", draft => draft.Give(
            "filler", LvmUuid.FromRandomBytes(new byte[LvmUuid.Length]),
            // Leaves the first and the last extent of each run.
            [.. draft.FreeRunsFrom(0, 0).Where(run => run.PvIndex != 1)
                .Select(run => run with { Start = run.Start + 1, Length = run.Length - 2 })],
            [], DateTimeOffset.UnixEpoch, "h"));
        Assert.Contains("above the reserve", (await Assert.ThrowsAsync<Refusal>(() => RetireAsync(pool))).Message);
        await pool.Pool.AskAsync(new SpaceRequest(ReserveMib: 1));

        Assert.Equal(Extent, (await pool.Pool.AskAsync(new DrainDeviceRequest("b"))).MovedBytes);
        await RetireAsync(pool);

        await pool.Term.Term.CommitAsync("empty", "", draft => draft.Remove("filler"));
        await (await pool.SuccessorAsync()).VerifyAsync();
    }

    [Fact]
    public async Task R44_a_read_that_overlaps_a_relocation_is_repeated()
    {
        var (pool, slow, read) = (await LeadAsync(), new TaskCompletionSource(), new byte[512]);
        var (old, fresh) = (pool.Luns[1], pool.Luns[2]);
        fresh.Poke(Gib, [7]);
        old.Reads = slow.Task;
        var export = new VolumeExport(
            new VolumeExportOptions("disk", Extent) { ReadOnly = true }, new SegmentTable([new(old.Data, Gib, Extent)], 1, 1), 512,
            new GrowthCallback((_, _) => Task.FromResult(GrowthAnswer.Later)), TimeProvider.System);
        var reading = export.ReadAsync(0, read, CancellationToken.None);

        Assert.True(await ((ILiveVolume)export).RelocateAsync(new SegmentTable([new(fresh.Data, Gib, Extent)], 1, 2)));
        slow.SetResult();

        await reading;
        Assert.Equal(7, read[0]);
    }

    [Fact]
    public async Task Bad_input_changes_nothing()
    {
        var pool = await LeadAsync();
        await pool.RefusedAsync(new DrainDeviceRequest("a"), "first LUN");
        await pool.RefusedAsync(new DrainDeviceRequest("z"), "is not a LUN of this domain");
        await pool.RefusedAsync(new RemoveDeviceRequest("b"), "volumes use 8 MiB of it");
        await pool.Term.CreateAsync("raw", 19 * Gib);
        await pool.RefusedAsync(new DrainDeviceRequest("b"), "the other LUNs have room for");

        await pool.Pool.AskAsync(new RemoveDeviceRequest("c"));
        await pool.JoinAsync();
        pool.Reported = view => view with { Devices = [.. view.Devices.Take(2)] };
        await pool.RefusedAsync(new AddDeviceRequest("c"), "'host2' (host id 2) does not see c");
        Assert.Empty(await DeviceProbe.ProbeAsync(pool.Luns[2].Metadata));
        Assert.True((await pool.Pool.AskAsync(new AddDeviceRequest("c", Force: true))).Added);
    }

    [Fact]
    public async Task R43_a_volume_that_a_host_can_write_stays_where_it_is()
    {
        var pool = await LeadAsync();
        await (await pool.JoinAsync()).Activator.ActivateAsync("disk", readOnly: false);

        Assert.True(Assert.Single((await pool.DrainAsync()).Blocked).IsWritten);
        await pool.Pool.AskAsync(new DrainDeviceRequest("b", Cancel: true));
        Assert.True(pool.Group.PhysicalVolumes[1].IsAllocatable);
    }

    [Fact]
    public async Task R43_nobody_writes_a_volume_whose_relocation_may_still_take_effect()
    {
        var pool = await LeadAsync();
        var (host, headers) = (await pool.JoinAsync(), 0);
        // The commits drain the LUN, reserve the extents, and relocate.
        pool.Luns[0].BeforeWrite = (_, offset) => offset == 4096 && ++headers == 3 ? throw new IOException("timeout") : Task.CompletedTask;
        Assert.Equal(RefusalCode.OutcomeUnknown, (await Assert.ThrowsAsync<Refusal>(pool.DrainAsync)).Code);

        var refused = await Assert.ThrowsAsync<Refusal>(() => host.Activator.ActivateAsync("disk", readOnly: false));
        Assert.Contains("being moved to another LUN", refused.Message, StringComparison.Ordinal);
        await TestDomain.LeadAsync(pool.Luns[0], 4);
        await host.Activator.ActivateAsync("disk", readOnly: false);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task R44_a_LUN_is_neither_removed_nor_reused_before_its_readers_have_followed(bool isMapped, bool restarts)
    {
        var (pool, kernel) = (await LeadAsync(), isMapped ? new FakeDeviceMapper() : null);
        await pool.Pool.AskAsync(new VolumeChange.MakeTemplate { Volume = "disk" });
        var host = await pool.JoinAsync(kernel);
        var active = await host.Activator.ActivateAsync("disk", readOnly: true);
        kernel?.Open();
        Assert.Equal(0, (await pool.Pool.AskAsync(new DrainDeviceRequest("b"))).LeftBytes);

        pool.Host = null;
        await pool.RefusedAsync(new RemoveDeviceRequest("b"), "'host2' (host id 2) has not reported");
        await pool.RefusedAsync(new DrainDeviceRequest("b", Cancel: true), "has not reported");
        pool.Host = host;
        if (restarts)
        {
            host = await pool.JoinAsync(kernel);
            await pool.RefusedAsync(new RemoveDeviceRequest("b"), "does not serve it");
            await host.Activator.Restorer.RestoreAsync();
        }
        await pool.Pool.AskAsync(new RemoveDeviceRequest("b"));

        var table = host.Domain.Devices.Table(pool.Group, pool.Group.Find($"{active.Volume}")!);
        Assert.Equal(table.Segments, host.Activator.Find(active.Volume)!.Export.Table.Segments);
        Assert.Equal(isMapped ? MapTable.Of(table) : null, kernel?.Only.Live);
        Assert.Single(host.Domain.Lun.Others.Seen);
    }

    [Fact]
    public async Task R44_the_journal_replays_a_relocation_but_not_past_the_start_of_a_drain()
    {
        var pool = await LeadAsync();
        var before = pool.Group;
        var draining = await pool.Term.Term.CommitAsync("drain", "", draft => draft.SetAllocatable(before.PhysicalVolumes[1].Uuid, false));
        await pool.DrainAsync();
        var journal = await pool.Term.Domain.Journal.ReadAsync(pool.Group);
        string? Replay(VolumeGroupDraft draft) => GrantReplay.Apply(
            draft, journal.LostAbove(draft.From.Epoch!.Value, draft.From.Seqno, headersLost: true), DateTimeOffset.UnixEpoch, "h");

        var replayed = new VolumeGroupDraft(draining);
        Assert.Null(Replay(replayed));
        Assert.All(pool.Group.LogicalVolumes, lv => Assert.Equal(lv.Runs, replayed.Find(lv.Name)!.Runs));
        Assert.Contains("a LUN was drained or removed", Replay(new VolumeGroupDraft(before)), StringComparison.Ordinal);
    }

    static async Task RetireAsync(ThreeLuns pool)
    {
        await pool.DrainAsync();
        await pool.Pool.AskAsync(new RemoveDeviceRequest("b"));
    }
}
