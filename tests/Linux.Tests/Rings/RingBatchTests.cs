using OvirtSpm.Formats.Foreign;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Linux.Rings;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Copies;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Linux.Tests.Rings;

/// <summary>The files of fragmented imports and exports.</summary>
[Trait("suite", "local")]
public sealed class RingBatchTests : IDisposable
{
    const int Cluster = 64 << 10, Runs = 300, SizeBytes = 4 * Runs * Cluster;

    static readonly List<DiskRun> Scattered =
        [.. Enumerable.Range(0, Runs).Select(index => new DiskRun(4L * index * Cluster, Cluster, Zero: false))];

    readonly ScratchFile source;
    readonly AlignedBuffer buffers;

    public RingBatchTests()
    {
        Assert.SkipWhen(Ring.WhyUnavailable() is not null, "io_uring: this kernel or container refuses it");
        source = new(SizeBytes);
        buffers = AlignedBufferPool.Shared.RentAligned(CopyPipeline.BufferBytes);
    }

    public void Dispose()
    {
        ((IDisposable)buffers).Dispose();
        source.Dispose();
    }

    [Fact]
    public async Task The_runs_of_a_fragmented_file_take_no_blocking_call_each()
    {
        Fill(Scattered);

        var (reads, writes) = await CopyAsync(source.Path, DiskFormat.Raw, Scattered);

        Assert.InRange(reads, 0, Runs / 10);
        Assert.InRange(writes, 0, Runs / 10);
    }

    [Fact]
    public async Task Neither_do_the_clusters_of_a_qcow2_image_that_was_written_backwards()
    {
        Tool.Needs("qemu-io");
        var image = source.Beside("image");
        Tool.Run("qemu-img", "create", "-f", "qcow2", image, $"{SizeBytes}");
        var writes = Scattered.OrderByDescending(run => run.Start)
            .SelectMany((run, index) => new[] { "-c", $"write -P {index % 255 + 1} {run.Start} {run.Length}" });
        Tool.Run("qemu-io", ["-t", "unsafe", .. writes, image]);

        Assert.InRange((await CopyAsync(image, DiskFormat.Qcow2, Scattered)).Reads, 0, Runs / 10);
    }

    [Fact]
    public async Task A_file_that_is_in_the_cache_is_read_from_there()
    {
        Fill(Scattered);
        Assert.InRange((await CopyAsync(source.Path, DiskFormat.Raw, Scattered, isCached: true)).Reads, Runs / 2, 2 * Runs);
    }

    [Fact]
    public async Task Small_large_and_misaligned_runs_of_one_piece_all_reach_their_places()
    {
        List<DiskRun> runs =
        [
            new(0, 4096, false), new(Cluster, 1 << 20, false), new(2 << 20, Cluster, false), new((3 << 20) + 512, 8192, false),
            new(4 << 20, (1 << 20) - 4096, false), new(6 << 20, 511, false), new(7 << 20, Cluster, false),
        ];
        Fill(runs);
        await CopyAsync(source.Path, DiskFormat.Raw, runs);
    }

    [Fact]
    public async Task A_file_that_is_truncated_within_a_small_run_is_reported()
    {
        using var image = ImageFile.Open(source.Path);
        using (var file = File.OpenHandle(source.Path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            RandomAccess.SetLength(file, 2 * Cluster + 4096);
        }
        var failed = await Assert.ThrowsAsync<IOException>(() => image.ReadAsync(TwoRuns()));
        Assert.Contains("was truncated", failed.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Writes_that_fail_are_handed_back()
    {
        using var readOnly = File.OpenHandle(source.Path);
        List<PiecePart> parts = [.. TwoRuns().DataParts()];
        Assert.Equal(parts, RingBatch.Run(readOnly, writes: true, parts).OrderBy(part => part.Run.Start));
    }

    DiskPiece TwoRuns() => new([new(0, Cluster, Zero: false), new(2 * Cluster, Cluster, Zero: false)], buffers.Memory[..(2 * Cluster)]);

    void Fill(List<DiskRun> runs)
    {
        var random = new Random(1);
        using var file = File.OpenHandle(source.Path, FileMode.Open, FileAccess.Write);
        foreach (var run in runs)
        {
            var data = new byte[run.Length];
            random.NextBytes(data);
            RandomAccess.Write(file, data, run.Start);
        }
    }

    void Evict(string path)
    {
        using var file = File.OpenHandle(path);
        FileFlush.ToStorage(file, path);
        BulkFile.Evict(file);
        using var twin = new DirectTwin(file, Libc.O_RDONLY);
        Assert.SkipWhen(twin.For(0, buffers.Memory) is null || PageCache.Holds(file, 0), "the temporary directory has no direct I/O");
    }

    /// <summary>Reads an image as an import does, writes it as an export does, and has QEMU compare the two files.</summary>
    /// <returns>The blocking calls of the copy, all of which this thread makes.</returns>
    async Task<(long Reads, long Writes)> CopyAsync(string path, DiskFormat format, List<DiskRun> runs, bool isCached = false)
    {
        Tool.Needs("qemu-img");
        using var image = await ImageSource.OpenAsync(path, format, ImageFile.Open(path));
        await using var content = (await RawFileDisk.TryOpenAsync(image))!;
        if (!isCached)
        {
            Evict(path);
        }
        await using var copy = new BulkFile(source.Beside("copy"));
        var disk = new DiskReader(SizeBytes, runs, content.ReadAsync, buffers.Memory);

        var (reads, writes) = (Calls("syscr"), Calls("syscw"));
        var copying = DiskCopy.ToRawFileAsync(disk, copy, new Progress<double>(), TestContext.Current.CancellationToken);
        (reads, writes) = (Calls("syscr") - reads, Calls("syscw") - writes);

        Assert.True(copying.IsCompleted);
        await copying;
        Tool.Run("qemu-img", "compare", "-f", ImageSource.Word(format), "-F", "raw", path, copy.Name);
        return (reads, writes);
    }

    static long Calls(string counter) =>
        long.Parse(File.ReadAllLines("/proc/thread-self/io").Single(line => line.StartsWith(counter)).Split(' ')[1]);
}
