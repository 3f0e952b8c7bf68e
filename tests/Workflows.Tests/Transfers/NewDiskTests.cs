using System.Text.Json;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Linux;
using OvirtSpm.VolumeOps.Copies;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Workflows.Tests.Transfers;

/// <summary>Our writers of new volumes, and our reader of chains.</summary>
public sealed class NewDiskTests : IDisposable
{
    const int Cluster = 64 << 10, Size = (2 << 20) + 4096;

    readonly ScratchFile scratch = new(0);

    static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => scratch.Dispose();

    [Theory]
    [InlineData(VolumeFormat.Cow, 512)]
    [InlineData(VolumeFormat.Cow, 4096)]
    [InlineData(VolumeFormat.Raw, 512)]
    [InlineData(VolumeFormat.Raw, 4096)]
    public async Task Requests_in_any_order_and_alignment_leave_no_stale_byte_visible(VolumeFormat format, int sectorSize)
    {
        for (var seed = 0; seed < 10; seed++)
        {
            var volume = new StaleVolume(format, Size, sectorSize);
            var expected = await FillAsync(volume, new Random(seed));
            var found = await volume.ReadAsync();
            Assert.True(expected.SequenceEqual(found), $"seed {seed}");
            if (format == VolumeFormat.Cow)
            {
                Assert.Empty((await Qcow2Check.RunAsync(volume.Stored)).Findings);
            }
        }
    }

    [Fact]
    public async Task The_scattered_clusters_of_a_piece_are_written_and_read_in_one_request()
    {
        var volume = new StaleVolume(VolumeFormat.Cow, Size, 512);
        var disk = await volume.OpenAsync();
        DiskRun[] runs = [new(0, Cluster, false), new(Cluster, Cluster, Zero: true), new(4 * Cluster, 2 * Cluster, false)];
        var piece = new DiskPiece(runs, new byte[3 * Cluster]);
        new Random(1).NextBytes(piece.Data.Span);
        await disk.WriteAsync(piece, Stop);
        Assert.Single(volume.Device.Calls);

        // A repeated piece overwrites its clusters.
        new Random(2).NextBytes(piece.Data.Span);
        await disk.WriteAsync(piece, Stop);
        await disk.CompleteAsync(Stop);
        Assert.Empty((await Qcow2Check.RunAsync(volume.Stored)).Findings);

        await using var stored = await volume.Transfer.OpenAsync([volume.Layer], Stop);
        var (found, before) = (new byte[3 * Cluster], volume.Device.Reads);
        await stored.ReadAsync(new DiskPiece(runs, found));
        Assert.Equal(1, volume.Device.Reads - before);
        Assert.True(piece.Data.Span.SequenceEqual(found));
    }

    [Fact]
    public async Task A_cluster_whose_first_write_failed_shows_only_what_was_sent_again()
    {
        var volume = new StaleVolume(VolumeFormat.Cow, Size, 512);
        var disk = await volume.OpenAsync();
        volume.Device.FailWrites = true;
        await Assert.ThrowsAsync<Refusal>(() => disk.WriteAsync(512, new byte[512].Select(_ => (byte)1).ToArray(), Stop));
        volume.Device.FailWrites = false;
        await disk.WriteAsync(1024, new byte[] { 2 }, Stop);
        await disk.CompleteAsync(Stop);
        Assert.Equal([2], (await volume.ReadAsync()).Where(value => value != 0));
    }

    [Fact]
    public async Task A_write_that_finds_the_pool_full_can_be_repeated_and_leaves_no_gap()
    {
        var volume = new StaleVolume(VolumeFormat.Cow, Size, 512) { IsPoolFull = true };
        var disk = await volume.OpenAsync();
        var data = Enumerable.Repeat((byte)7, 1 << 20).ToArray();
        Assert.Equal(RefusalCode.NoSpace, (await Assert.ThrowsAsync<Refusal>(() => disk.WriteAsync(0, data, Stop))).Code);
        volume.IsPoolFull = false;
        await disk.WriteAsync(0, data, Stop);
        await disk.CompleteAsync(Stop);
        Assert.Empty((await Qcow2Check.RunAsync(volume.Stored)).Findings);
    }

    [Theory]
    [InlineData(VolumeFormat.Cow)]
    [InlineData(VolumeFormat.Raw)]
    public async Task R13_nothing_is_written_once_the_fence_is_closed(VolumeFormat format)
    {
        var volume = new StaleVolume(format, Size, 512);
        var disk = await volume.OpenAsync();
        await disk.WriteAsync(0, Enumerable.Repeat((byte)7, Cluster).ToArray(), Stop);
        volume.MayWrite = false;
        volume.Device.Calls.Clear();
        await Assert.ThrowsAsync<Refusal>(() => disk.WriteAsync(Cluster, new byte[] { 1 }, Stop));
        await Assert.ThrowsAsync<Refusal>(() => disk.ZeroAsync(0, Cluster, Stop));
        if (format == VolumeFormat.Cow)
        {
            await Assert.ThrowsAsync<Refusal>(() => disk.CompleteAsync(Stop));
        }
        Assert.Empty(volume.Device.Calls);
    }

    [Fact]
    public async Task A_disk_that_has_grown_is_compared_with_its_smaller_backup()
    {
        using var former = new LayeredImage { Layers = { MappedLayer.OfRaw(ImageFile.Open(scratch.Path), 0, []) } };
        using var file = new MemoryStream();
        DiskRun[] runs = [new(0, Cluster, Zero: true), new(Cluster, Cluster, Zero: false)];
        var increment = new DifferenceImage(new Qcow2Writer(file, 2 * Cluster) { IsIncrement = true }, runs)
        {
            Former = former, Compares = true,
        };
        await increment.WriteAsync(piece =>
        {
            piece.Data.Span.Fill(7);
            return Task.CompletedTask;
        }, new Progress<double>(), Stop);
        Assert.Equal(Cluster, file.ToArray().Count(value => value == 7));
    }

    [Fact]
    [Trait("suite", "formats")]
    public async Task QEMU_reads_our_image_and_finds_zeros_when_it_grows_the_last_cluster()
    {
        Tool.Needs("qemu-img");
        var volume = new StaleVolume(VolumeFormat.Cow, Size, 512);
        var (image, model) = (scratch.Beside("image"), scratch.Beside("model"));
        await File.WriteAllBytesAsync(model, await FillAsync(volume, new Random(1)), Stop);
        await volume.SaveAsync(image);
        Tool.Run("qemu-img", "check", image);
        Tool.Run("qemu-img", "resize", image, "2G");
        Tool.Run("qemu-img", "compare", "-F", "raw", image, model);
        Tool.Run("qemu-io", "-c", "write -P 5 1G 1M", "-c", "read -P 5 1G 1M", image);
        Tool.Run("qemu-img", "check", image);
    }

    [Theory]
    [InlineData("cluster_size=64k")]
    [InlineData("cluster_size=512")]
    [InlineData("cluster_size=2M")]
    [InlineData("extended_l2=on")]
    [InlineData("compat=0.10")]
    [Trait("suite", "formats")]
    public async Task We_read_and_measure_a_chain_as_QEMU_does(string options)
    {
        Tool.Needs("qemu-img");
        var (bottom, middle, top) = (scratch.Beside("bottom"), scratch.Beside("middle"), scratch.Beside("top"));
        await File.WriteAllBytesAsync(bottom, Enumerable.Repeat((byte)1, 6 << 20).ToArray(), Stop);
        Tool.Run("qemu-img", "create", "-f", "qcow2", "-o", options, "-b", bottom, "-F", "raw", middle, "4M");
        Tool.Run("qemu-io", "-c", "write -P 2 3k 70k", "-c", "write -z 1M 130k", middle);
        Tool.Run("qemu-img", "create", "-f", "qcow2", "-o", options, "-b", middle, "-F", "qcow2", top, "1025M");
        Tool.Run("qemu-io", "-c", "write -P 3 60k 2k", "-c", "write -z 2M 64k", "-c", "write -P 4 1G 5k", top);

        using var chain = new LayeredImage();
        chain.Layers.Add((await MappedLayer.TryOfQcow2Async(ImageFile.Open(top)))!);
        chain.Layers.Add((await MappedLayer.TryOfQcow2Async(ImageFile.Open(middle)))!);
        chain.Layers.Add(MappedLayer.OfRaw(ImageFile.Open(bottom), 6 << 20, null));
        IRawDisk disk = new RawFileDisk("chain", chain, chain.SizeBytes);
        await using (var file = File.Create(scratch.Beside("flat")))
        {
            var source = new DiskReader(disk.SizeBytes, await disk.RunsAsync(Stop), disk.ReadAsync, default);
            await DiskCopy.ToRawFileAsync(source, file, new Progress<double>(), Stop);
        }
        Tool.Run("qemu-img", "compare", "-F", "raw", top, scratch.Beside("flat"));
        using var measured = JsonDocument.Parse(Tool.Run("qemu-img", "measure", "--output=json", "-O", "qcow2", top));
        Assert.Equal(measured.RootElement.GetProperty("required").GetInt64(), await DiskCopy.MeasureAsync(disk, Stop));
    }

    [Fact]
    [Trait("suite", "formats")]
    public async Task A_compressed_image_is_imported_through_QEMU()
    {
        Tool.Needs("qemu-img");
        var (raw, packed) = (scratch.Beside("raw"), scratch.Beside("packed"));
        var content = Enumerable.Range(0, Size).Select(at => (byte)(at / 5000)).ToArray();
        await File.WriteAllBytesAsync(raw, content, Stop);
        Tool.Run("qemu-img", "convert", "-c", "-f", "raw", "-O", "qcow2", raw, packed);
        using var source = await ImageSource.OpenAsync(packed, DiskFormat.Qcow2, ImageFile.Open(packed));
        Assert.Null(await RawFileDisk.TryOpenAsync(source));
        var volume = new StaleVolume(VolumeFormat.Raw, Size, 512);
        await volume.Transfer.ImportAsync(source, volume.Layer, null, () => true, new Progress<double>(), Stop);
        var found = await volume.ReadAsync();
        Assert.True(content.SequenceEqual(found));
    }

    /// <summary>Uploads random pieces twice, each time concurrently and in a random order.</summary>
    /// <returns>The contents that the disk must have.</returns>
    static async Task<byte[]> FillAsync(StaleVolume volume, Random random)
    {
        var expected = new byte[Size];
        var upload = new Upload(Size, TimeSpan.FromHours(1), TimeProvider.System);
        var running = upload.RunAsync(await volume.OpenAsync(), () => true, new Progress<double>(), Stop);
        for (var round = 0; round < 2; round++)
        {
            List<Func<Task>> requests = [];
            for (var at = 0; at < Size;)
            {
                var wanted = random.Next(3) == 0 ? 4096 * random.Next(1, 60) : random.Next(1, 3 * Cluster);
                var (start, length) = (at, Math.Min(Size - at, wanted));
                var piece = expected.AsMemory(start, length);
                at += length;
                if (round > 0 && random.Next(2) == 0)
                {
                    continue;
                }
                var isZero = random.Next(2) == 0;
                piece.Span.Fill(isZero ? (byte)0 : (byte)random.Next(1, StaleVolume.Stale));
                requests.Add(() => isZero ? upload.ZeroAsync(start, length, Stop) : upload.WriteAsync(start, piece, Stop));
            }
            // The writes hang until all requests have started, so that neighbors in one sector or cluster overlap in time.
            volume.Device.Hang();
            var started = requests.OrderBy(_ => random.Next()).Select(request => request()).ToList();
            volume.Device.Unhang();
            await Task.WhenAll(started);
        }
        upload.Finish();
        await running;
        return expected;
    }
}
