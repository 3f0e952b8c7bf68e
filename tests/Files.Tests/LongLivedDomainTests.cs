using OvirtSpm.Contracts;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Leases;
using OvirtSpm.Node.Offline;
using OvirtSpm.Storage.Files;
using OvirtSpm.Storage.Files.Hosting;
using OvirtSpm.Storage.Files.Kernel;
using OvirtSpm.Storage.Files.Offline;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Files.Tests;

/// <summary>What years of use leave in an oVirt domain.</summary>
public sealed class LongLivedDomainTests
{
    [Theory]
    [InlineData("""{"DiskAlias":"6200fc0072006f00","Enc":"1"}""", "büro", """{"DiskAlias":"cafe"}""")]
    [InlineData("""{"DiskAlias":"fc00","DiskDescription":"fc00","Enc":3}""", "ü",
        """{"DiskAlias":"cafe","DiskDescription":"fc00","Enc":"2"}""")]
    [InlineData("""{"DiskAlias":"db01","Enc":"2"}""", "db01", """{"DiskAlias":"cafe","Enc":"2"}""")]
    [InlineData("""{"DiskAlias":"plain","Enc":"1"}""", "plain", """{"DiskAlias":"cafe"}""")]
    public void An_encoded_alias_is_decoded_and_a_new_one_is_plain(string description, string alias, string renamed) =>
        Assert.Equal((alias, renamed), (DiskAlias.Of(description), DiskAlias.Rename(description, "cafe")));

    [Fact]
    public async Task A_size_in_sectors_and_a_short_OVF_store_are_no_damage()
    {
        using var share = await OvirtShare.CreateAsync("LOCALFS");
        share.AddChain(1, 1);
        File.WriteAllText(
            $"{share.FileOf(1, 1)}.meta", File.ReadAllText($"{share.FileOf(1, 1)}.meta").Replace("CAP=8388608", "SIZE=16384"));
        share.AddStore(2, OvfSample.Store());
        await using var reader = new DirectoryPlace(share.Path).OpenReader();

        Assert.DoesNotContain((await reader.AskAsync(new CheckDomainRequest())).Findings, finding => !finding.Ok);
        Assert.Equal(8 << 20, (await reader.AskAsync(new GetVolumeRequest($"{OvfSample.Image(1)}"))).VirtualSizeBytes);
        Assert.Equal("ovf-store", (await reader.AskAsync(new GetVolumeRequest($"{OvfSample.Image(2)}"))).Content);
    }

    [Fact]
    public async Task The_leftover_of_a_merge_has_neither_the_name_nor_the_UUID_of_its_disk_and_is_not_writable()
    {
        using var share = await OvirtShare.CreateAsync("LOCALFS");
        const string Named = """DESCRIPTION={"DiskAlias":"db","DiskDescription":""}""";
        share.AddLayer(1, 1, 0, "VOLTYPE=INTERNAL", Named);
        share.AddLayer(1, 2, 1, "VOLTYPE=INTERNAL", Named);
        share.AddLayer(1, 3, 1);
        var all = (await new DirectoryPlace(share.Path).ReadOvirtAsync()).Volumes;

        Assert.Equal(OvfSample.Volume(1, 3), Assert.Single(all, volume => volume.Alias == "db").Uuid);
        Assert.Equal(OvfSample.Volume(1, 3), Assert.Single(DiskMap.Of(all).TopsIn(OvfSample.Image(1))).Uuid);
        var leftover = all.Single(volume => volume.Uuid == OvfSample.Volume(1, 2));
        Assert.Contains("a merge left it behind", Assert.Throws<Refusal>(() => GuestDisk.Usable(leftover, readOnly: false, all)).Message);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_id_of_a_dead_host_is_freed_only_after_the_confirmation_and_its_expiry(bool confirms)
    {
        using var share = await OvirtShare.CreateAsync("NFS");
        await share.HoldAsync(3);
        using var files = new LinuxShare(share.Path);
        var (storage, clock, reports) = (await FileStorage.OpenAsync(files), new ManualClock(), new List<string>());
        using var leases = await ShareLeases.PrepareAsync(storage, new LeaseTiming(TimeSpan.FromSeconds(1), TimeSpan.Zero), clock, "");
        var started = clock.GetTimestamp();

        var freeing = new FormerHosts(leases, CommandPorts.Offline() with { BootClock = clock, Report = reports.Add }, "")
            .FreeAsync(await ShareLeases.HeldAsync(storage), new(Wait: true) { Confirm = () => confirms }, default);
        while (await Task.WhenAny(freeing, Task.Delay(1)) != freeing)
        {
            clock.Pass(TimeSpan.FromSeconds(1));
        }

        Assert.Equal((confirms, confirms), (freeing.IsCompletedSuccessfully, await ShareLeases.HeldAsync(storage) is []));
        Assert.Equal(confirms, clock.GetElapsedTime(started) >= TimeSpan.FromSeconds(68) && reports[1].EndsWith("68 s left"));
        Assert.Contains("must be powered off: host id 3 ('vdsm-host')", reports[0]);
    }

    [Theory]
    [InlineData(2, 2, "CAP=8388608", null)]
    [InlineData(1, 3, "CAP=8388608", "would start on old data")]
    [InlineData(3, 2, "CAP=8388608", "has lost a volume")]
    [InlineData(1, 1, "SPM_SNAPSHOT=1", "has another top")]
    [InlineData(1, 0, "", "was deleted")]
    [InlineData(2, 2, "CAP=2147483648", "was enlarged")]
    public async Task A_release_compares_each_definition_with_its_chain(int defined, int stored, string lineOfTop, string? difference)
    {
        using var share = await OvirtShare.CreateAsync("LOCALFS");
        share.AddStore(9, OvfSample.Store(new OvfSample(1, "web").WithDisk(1, "os", defined).WithDisk(2, "far", domain: $"{Guid.Empty}")));
        if (stored > 0)
        {
            share.AddChain(1, stored);
            share.AddLayer(1, stored, stored - 1, lineOfTop);
        }
        var (domain, reports) = (await new DirectoryPlace(share.Path).ReadOvirtAsync(), new List<string>());

        OvirtReturn.Check(domain, force: true, reports.Add);
        var refusal = Record.Exception(() => OvirtReturn.Check(domain, force: false, reports.Add));

        Assert.All([refusal?.Message, reports.SingleOrDefault()], message =>
            Assert.Matches(difference is null ? "^$" : $"VM 'web': its disk 'os' .*{difference}", message ?? ""));
    }

    [Fact]
    [Trait("suite", "formats")]
    public async Task A_local_domain_keeps_its_store_and_leftover_and_returns_without_xleases_and_with_its_modes()
    {
        using var share = await OvirtShare.CreateAsync("LOCALFS");
        File.Delete(share.At("dom_md/xleases"));
        share.AddStore(9, OvfSample.Store());
        share.AddChain(1, 3);
        share.AddLayer(1, 3, 1);
        var (before, place) = (share.Snapshot(), new DirectoryPlace(share.Path));

        await place.AdoptAsync(new AdoptionOptions(IoTimeoutSeconds: 1, WatchdogTimeoutSeconds: 0), default);
        File.SetUnixFileMode(share.FileOf(1, 1), UnixFileMode.UserRead);
        await using (var pool = place.OpenOffline(wait: false))
        {
            var refusal = await Assert.ThrowsAsync<Refusal>(() => pool.AskAsync(new DeleteVolumeRequest($"{OvfSample.Volume(9, 1)}")));
            Assert.Contains("is an OVF store", refusal.Message);
        }
        await place.HandBackAsync(new(Yes: true, Wait: false), default);

        Assert.Equal(before, share.Snapshot());
        Assert.Equal(0b110_110_000, (int)File.GetUnixFileMode(share.FileOf(1, 1)));
    }
}
