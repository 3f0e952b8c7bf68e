using OvirtSpm.Contracts;
using OvirtSpm.LvmMetadata.Store;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Tests.Doubles;
using static OvirtSpm.Block.Tests.Spm.Devices.ThreeLuns;

namespace OvirtSpm.Block.Tests.Spm.Devices;

public sealed class DeviceGrowthTests
{
    [Fact]
    public async Task Wherever_the_SPM_dies_the_next_one_completes_the_growth()
    {
        for (var (writes, died) = (0, true); died; writes++)
        {
            var pool = await LeadAsync(growth: Gib);
            var before = pool.Group.TotalExtents;
            pool.Luns[0].DiesAfter = pool.Luns[0].Writes + writes;
            died = await TestDomain.DiesAsync(() => pool.Pool.AskAsync(new ResizeDevicesRequest()));

            var next = await pool.SuccessorAsync();
            await next.Pool.AskAsync(new ResizeDevicesRequest());

            var read = await MetadataReader.ReadAsync([.. next.Luns.Select(lun => lun.Metadata)]);
            Assert.Equal((null, 2, before + 3 * Gib / Extent), (read.Problem, read.UsedCopies, read.Group!.TotalExtents));
            await next.VerifyAsync();
        }
    }

    [Fact]
    public async Task R42_the_old_metadata_area_is_not_allocated_while_a_host_may_still_write_to_it()
    {
        var pool = await LeadAsync(growth: Gib);
        var host = await pool.JoinAsync();

        pool.Host = null;
        await pool.RefusedAsync(new ResizeDevicesRequest(), "'spm host confirm-dead 2'");
        (pool.Host, pool.Reported) = (host, view => view with { Generation = 0 });
        await pool.RefusedAsync(new ResizeDevicesRequest(), "does not hold that host id");
        pool.Reported = view => view with { Devices = [.. view.Devices.Select(device => device with { Bytes = device.Bytes - Gib })] };
        await pool.RefusedAsync(new ResizeDevicesRequest(), "'host2' (host id 2) sees a with 10 GiB instead of 11 GiB. Rescan");
        pool.Reported = view => view;

        Assert.All(await pool.Pool.AskAsync(new ResizeDevicesRequest()), device => Assert.Equal(Gib, device.Bytes - device.BeforeBytes));
        await host.Activator.ActivateAsync("disk", readOnly: false);
    }

    [Fact]
    public async Task R42_a_label_that_lands_under_the_next_SPM_is_noticed_and_its_copy_is_brought_up_to_date()
    {
        var pool = await LeadAsync(growth: Gib);
        var (issued, lands) = (new TaskCompletionSource(), new TaskCompletionSource());
        pool.Luns[0].BeforeWrite = (_, offset) => offset == 512 && issued.TrySetResult() ? lands.Task : Task.CompletedTask;
        var growing = pool.Pool.AskAsync(new ResizeDevicesRequest());
        await issued.Task;
        var (lun, fence) = (pool.Luns[0].OpenAgain(), TestDomain.Fence(4));
        var store = Assert.IsType<OpenOutcome.Opened>(await lun.OpenStoreAsync(TimeProvider.System, "next")).Store;
        await store.TakeOverAsync(fence);
        Assert.Null(await store.ScrubAsync());

        lands.SetResult();

        Assert.Equal(RefusalCode.OutcomeUnknown, (await Assert.ThrowsAsync<Refusal>(() => growing)).Code);
        Assert.NotNull(await store.ScrubAsync());
        await store.AdoptForeignAsync(fence);
        Assert.All((await lun.ReadGroupAsync()).Copies, copy => Assert.Equal(store.Current.Version, copy.Version));
    }
}
