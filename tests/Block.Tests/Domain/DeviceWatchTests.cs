using OvirtSpm.Block.Tests.Activation;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Leases.OnDisk;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Hosting;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Domain;

public sealed class DeviceWatchTests
{
    [Fact]
    public async Task A_LUN_that_returns_as_a_new_device_restarts_the_node_and_is_not_written_before()
    {
        var lun = await TestDomain.LunAsync();
        var returned = lun.OpenAgain();
        var watch = await WatchFailureAsync(lun, await PoolDomain.OpenAsync(lun), returned);

        Assert.True(watch.Replaced.IsCompleted);
        Assert.Contains("has returned as a new device", (await watch.Replaced).Message, StringComparison.Ordinal);
        Assert.Equal(0, returned.Writes);
    }

    [Fact]
    public async Task Neither_an_outage_nor_its_end_restarts_the_node()
    {
        var lun = await TestDomain.LunAsync();
        var watch = await WatchFailureAsync(lun, await PoolDomain.OpenAsync(lun), lun);
        lun.BeforeRead = null;
        await watch.CheckFailureAsync();
        await watch.CheckFailureAsync();

        Assert.False(watch.Replaced.IsCompleted);
        Assert.Empty(watch.Warnings);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Another_LUN_or_an_older_copy_under_the_same_name_is_reported_and_not_used(bool isCopy)
    {
        var lun = await TestDomain.LunAsync();
        var other = isCopy ? lun.Copy() : await TestDomain.LunAsync(Guid.NewGuid());
        var term = await TestDomain.LeadAsync(lun);
        await term.CreateAsync();
        await term.EndAsync();
        var watch = await WatchFailureAsync(lun, await PoolDomain.OpenAsync(lun), other);

        Assert.False(watch.Replaced.IsCompleted);
        Assert.Contains("Connect the right LUN", Assert.Single(watch.Warnings).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public async Task R50_a_copy_with_the_same_metadata_is_recognized_by_the_renewal_that_it_lacks(ulong missedSeconds, bool isUsed)
    {
        var lun = await TestDomain.LunAsync();
        var host = await TestHost.JoinAsync(lun, 2);
        var stored = Assert.Single(await HostWatch.HeldAsync(host.Domain)).Lease!;
        var renewed = stored with { Timestamp = stored.Timestamp + missedSeconds };

        var watch = await WatchFailureAsync(lun, host.Domain, lun.Copy(), renewed);

        Assert.Equal(isUsed, watch.Replaced.IsCompleted);
        Assert.Equal(!isUsed, watch.Warnings.Any());
    }

    [Theory]
    [InlineData(1, true, true, true)]
    [InlineData(0, true, true, false)]
    [InlineData(1, false, true, false)]
    [InlineData(1, true, false, false)]
    public async Task R50_a_new_process_does_not_resume_guests_on_an_older_copy(
        ulong missedSeconds, bool hasVolumes, bool isSameBoot, bool isRefused)
    {
        var lun = await TestDomain.LunAsync();
        var host = await TestHost.JoinAsync(lun, 2);
        var stored = Assert.Single(await HostWatch.HeldAsync(host.Domain)).Lease!;
        var term = await TestDomain.LeadAsync(lun);
        if (hasVolumes)
        {
            await term.MapsOf(2).SetAsync(1, Formats.SpmVolume.ActivationMode.ReadWrite, 1);
        }
        var (directory, boot) = (Directory.CreateTempSubdirectory(), Guid.NewGuid());
        new RenewalFile(directory.FullName, host.Domain, 2, boot).Write(stored with { Timestamp = stored.Timestamp + missedSeconds });

        var next = new RenewalFile(directory.FullName, host.Domain, 2, isSameBoot ? boot : Guid.NewGuid());
        var failure = await Record.ExceptionAsync(next.RefuseOlderCopyAsync);
        directory.Delete(recursive: true);

        Assert.Equal(isRefused ? typeof(Contracts.Refusal) : null, failure?.GetType());
        await next.RefuseOlderCopyAsync();
    }

    [Fact]
    public async Task A_LUN_that_has_shrunk_is_reported_until_it_has_its_size_again()
    {
        var lun = await TestDomain.LunAsync();
        var watch = new DeviceWatch(await PoolDomain.OpenAsync(lun), () => PoolDomain.OpenAsync(lun), () => null);
        lun.ShrunkBytes = lun.SizeBytes / 2;
        await watch.CheckSizesAsync();
        Assert.Contains("has shrunk", Assert.Single(watch.Warnings).Text, StringComparison.Ordinal);

        lun.ShrunkBytes = null;
        await watch.CheckSizesAsync();
        Assert.Empty(watch.Warnings);
    }

    static async Task<DeviceWatch> WatchFailureAsync(MemoryLun lun, PoolDomain domain, MemoryLun underItsName, LeaderRecord? renewed = null)
    {
        var watch = new DeviceWatch(domain, () => PoolDomain.OpenAsync(underItsName), () => renewed);
        lun.BeforeRead = _ => throw new IOException("the device is gone");
        await watch.CheckFailureAsync();
        await watch.CheckFailureAsync();
        return watch;
    }
}
