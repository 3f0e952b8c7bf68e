using OvirtSpm.Contracts;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Files.Tests;

[Trait("suite", "formats")]
public sealed class OvercommitTests
{
    [Fact]
    public async Task An_import_counts_against_the_overcommit_limit_until_it_is_cancelled()
    {
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var size = await LimitToOneDiskAsync(spm);
        var upload = new Upload(size, TimeSpan.FromHours(1), TimeProvider.System);
        using var cancel = new CancellationTokenSource();
        var importing = spm.Pool.UploadVolumeAsync(
            new($"{Guid.NewGuid()}", null, 0, "cow", null), upload, new Progress<double>(), cancel.Token);
        await await Task.WhenAny(upload.Opened, importing);

        Assert.Equal(RefusalCode.NoSpace, (await Assert.ThrowsAsync<Refusal>(() => spm.CreateAsync(size: size))).Code);

        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => importing);
        Assert.Equal((await spm.CreateAsync(size: size)).Volume, Assert.Single(await share.ListAsync()).Volume);
    }

    [Fact]
    public async Task A_snapshot_fits_the_overcommit_limit_because_its_parent_stops_growing()
    {
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var size = await LimitToOneDiskAsync(spm);

        await spm.CreateAsync(parent: (await spm.CreateAsync(size: size)).Volume);

        Assert.Equal(RefusalCode.NoSpace, (await Assert.ThrowsAsync<Refusal>(() => spm.CreateAsync(size: size))).Code);
    }

    /// <returns>A virtual size that fits the limit once, but not twice.</returns>
    static async Task<long> LimitToOneDiskAsync(Spm spm) =>
        (await spm.AskAsync(new SpaceRequest(OvercommitPercent: 10))).PromiseLimitBytes!.Value * 2 / 3 >> 20 << 20;
}
