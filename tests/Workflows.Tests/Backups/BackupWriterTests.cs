using System.Diagnostics;
using System.Security.Cryptography;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Linux;
using OvirtSpm.VolumeOps.Images;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

[Trait("suite", "formats")]
public sealed class BackupWriterTests : IDisposable
{
    const int Cluster = 64 << 10, Size = (24 << 20) + 512;

    readonly ScratchFile scratch = new(0);
    readonly byte[] disk = new byte[Size];

    public BackupWriterTests()
    {
        Tool.Needs("qemu-img");
        var random = new Random(1);
        random.NextBytes(disk);
        for (var at = 0; at < Size - Cluster; at += 2 * Cluster)
        {
            disk.AsSpan(at, random.Next(Cluster)).Fill(7);
        }
    }

    public void Dispose() => scratch.Dispose();

    [Theory]
    [InlineData(false, 0)]
    [InlineData(false, 1)]
    [InlineData(false, 12)]
    [InlineData(true, 1)]
    public async Task Backups_are_as_small_as_those_of_qemu_img_and_both_programs_read_them(bool compresses, int zeroMebibytes)
    {
        disk.AsSpan(1 << 20, zeroMebibytes << 20).Clear();
        var (writer, full, next, peer) = (new BackupWriter(compresses), scratch.Beside("a"), scratch.Beside("b"), scratch.Beside("peer"));
        var written = await writer.WriteAsync(Source(), full, new Progress<double>(), default);
        Assert.Equal(new(Size, await BackupManifest.HashAsync(full, default)), written);
        await CompareAsync(full);
        string[] options = compresses ? ["-c", "-o", "compression_type=zstd"] : [];
        Tool.Run("qemu-img", ["convert", .. options, "-O", "qcow2", full, peer]);
        Assert.InRange(new FileInfo(full).Length, 0, 1.1 * new FileInfo(peer).Length);

        disk.AsSpan(100, 3 * Cluster).Clear();
        using var former = await LayeredDisk.OpenAsync([full], ImageFile.Open);
        written = await writer.WriteAsync(
            Source() with { IsIncrement = true, Former = former, Compares = true }, next, new Progress<double>(), default);
        Assert.InRange(new FileInfo(next).Length, 0, 7 * Cluster);
        Tool.Run("qemu-img", "rebase", "-u", "-b", full, "-F", "qcow2", next);
        await CompareAsync(full, next);
        using var rebased = ImageFile.Open(next);
        var manifest = new BackupManifest(1, "b", "b", "a", "a", "", null, Size, default, written.Sha256);
        Assert.True(await manifest.DescribesAsync(rebased, default));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Part_of_a_disk_is_no_full_backup_whatever_its_manifest_says(bool isIncrement)
    {
        var file = scratch.Beside("a");
        await new BackupWriter(false).WriteAsync(Source() with { IsIncrement = isIncrement }, file, new Progress<double>(), default);
        if (!isIncrement)
        {
            Tool.Run("qemu-img", "rebase", "-u", "-b", "other", "-F", "raw", file);
        }
        var manifest = new BackupManifest(1, "a", "a", null, null, "", null, Size, default, await BackupManifest.HashAsync(file, default));
        using var content = ImageFile.Open(file);

        Assert.False(await manifest.DescribesAsync(content, default));
        var refusal = await Assert.ThrowsAsync<Refusal>(() => LayeredDisk.OpenAsync([file], ImageFile.Open));
        Assert.Contains("only part of a disk", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_of_nearly_the_expected_length_is_hashed_in_one_pass()
    {
        var file = new MemoryStream();
        var image = new Qcow2Writer(file, 2L << 40);
        image.Expect([(0, 21 * Cluster, false), (511L << 20, 2 << 20, true), (1L << 40, Cluster, false)]);
        await image.WriteAsync(0, disk.AsMemory(0, 20 * Cluster), default);
        await image.ZeroAsync(511L << 20, 2 << 20, default);
        await image.WriteAsync(1L << 40, disk.AsMemory(0, Cluster), default);
        await image.FinishAsync(default);

        Assert.Equal(SHA256.HashData(file.ToArray()), image.Sha256);
    }

    [Theory]
    [InlineData(Cluster + 5)]
    [InlineData(Size)]
    public async Task A_restore_finds_damage_in_what_it_reads_and_in_what_it_skips(int at)
    {
        var path = scratch.Beside("a");
        var written = await new BackupWriter().WriteAsync(Source(), path, new Progress<double>(), default);
        var bytes = await File.ReadAllBytesAsync(path);
        bytes[at] ^= 1;
        await File.WriteAllBytesAsync(path, bytes);
        using var content = await LayeredDisk.OpenAsync([path], ImageFile.Open);
        content.Expect(written.Sha256, Refusal.Damaged("mismatch"));

        await content.ReadAsync(0, new byte[Cluster]);

        await Assert.ThrowsAsync<Refusal>(content.VerifyAsync);
    }

    [Fact]
    public async Task The_rate_is_limited()
    {
        var watch = Stopwatch.StartNew();
        await new BackupWriter(BytesPerSecond: Size).WriteAsync(Source(), scratch.Beside("a"), new Progress<double>(), default);
        Assert.True(watch.Elapsed.TotalSeconds > 0.95, $"{watch.Elapsed}");
    }

    BackupSource Source() => new(Size, [new DiskRun(0, Size, Zero: false)], piece => piece.ForDataAsync((at, into) =>
    {
        disk.AsMemory((int)at, into.Length).CopyTo(into);
        return Task.CompletedTask;
    }), IsIncrement: false);

    async Task CompareAsync(params string[] chain)
    {
        await File.WriteAllBytesAsync(scratch.Path, disk);
        Tool.Run("qemu-img", "check", chain[^1]);
        Tool.Run("qemu-img", "compare", "-f", "raw", "-F", "qcow2", scratch.Path, chain[^1]);
        using var content = await LayeredDisk.OpenAsync(chain, ImageFile.Open);
        var read = new byte[Size - 77];
        await content.ReadAsync(77, read);
        Assert.Equal(read.Length, read.AsSpan().CommonPrefixLength(disk.AsSpan(77)));
    }
}
