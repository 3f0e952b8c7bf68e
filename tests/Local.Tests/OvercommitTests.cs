using OvirtSpm.Contracts;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Local.Tests;

[Trait("suite", "local")]
public sealed class OvercommitTests(BtrfsDisk disk)
{
    [Fact]
    public async Task An_import_is_rolled_back_when_it_reaches_the_reserve()
    {
        await using var pool = await disk.OwnAsync();
        var sizeBytes = (await pool.Pool.AskAsync(new SpaceRequest(ReserveMib: 1))).SizeBytes;
        var upload = new Upload(64 << 20, TimeSpan.FromHours(1), TimeProvider.System);
        var importing = pool.Pool.UploadVolumeAsync(
            new($"{Guid.NewGuid()}", null, 0, "raw", null), upload, new Progress<double>(), default);
        await await Task.WhenAny(upload.Opened, importing);

        // Other tests share the file system, so the reserve is moved instead of the free space.
        await pool.Pool.AskAsync(new SpaceRequest(ReserveMib: sizeBytes >> 20));

        var refused = await Assert.ThrowsAsync<Refusal>(() => importing.WaitAsync(Hang.Limit));
        Assert.Contains("reserved for running guests", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task R46_an_import_and_a_preallocated_disk_leave_the_margin()
    {
        using var small = new BtrfsDisk("1G");
        await using var pool = await small.OwnAsync();
        // The margin is 51 MiB.
        var bytes = ((await pool.Store.SpaceAsync()).FreeBytes >> 20 << 20) - (40 << 20);
        var whole = new CreateVolumeRequest($"{Guid.NewGuid()}", null, bytes, "raw", null, Preallocate: true);
        Assert.Contains("--reserve 1M", (await Assert.ThrowsAsync<Refusal>(() => pool.Pool.AskAsync(whole))).Message);
        var upload = new Upload(64 << 20, TimeSpan.FromHours(1), TimeProvider.System);
        var importing = pool.Pool.UploadVolumeAsync(
            new($"{Guid.NewGuid()}", null, 0, "raw", null), upload, new Progress<double>(), default);
        await await Task.WhenAny(upload.Opened, importing);

        Tool.Run("fallocate", "-l", $"{bytes}", $"{small.Mount}/filler");

        Assert.Contains("--reserve 1M", (await Assert.ThrowsAsync<Refusal>(() => importing.WaitAsync(Hang.Limit))).Message);
        Assert.Equal("thin", (await pool.CreateAsync("thin")).Alias);
    }

    [Fact]
    public async Task An_import_counts_against_the_overcommit_limit_until_it_is_cancelled()
    {
        await using var pool = await disk.OwnAsync();
        var size = (await pool.Pool.AskAsync(new SpaceRequest(OvercommitPercent: 10))).PromiseLimitBytes!.Value * 2 / 3 >> 20 << 20;
        var upload = new Upload(size, TimeSpan.FromHours(1), TimeProvider.System);
        using var cancel = new CancellationTokenSource();
        var importing = pool.Pool.UploadVolumeAsync(
            new($"{Guid.NewGuid()}", null, 0, "raw", null), upload, new Progress<double>(), cancel.Token);
        await await Task.WhenAny(upload.Opened, importing);

        var refused = await Record.ExceptionAsync(() => pool.CreateAsync(size: size));
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => importing);

        Assert.Equal(RefusalCode.NoSpace, Assert.IsType<Refusal>(refused).Code);
        Assert.Equal(size, (await pool.CreateAsync(size: size)).VirtualSizeBytes);
    }
}
