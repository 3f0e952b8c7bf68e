using OvirtSpm.Contracts;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Storage.Local;
using OvirtSpm.Storage.Local.Hosting;
using OvirtSpm.Storage.Local.Kernel;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Local.Tests.Btrfs;

/// <summary>On a real btrfs, whose way to write a disk in place these copies rely on.</summary>
[Trait("suite", "local")]
public sealed class IncrementalExportTests
{
    const int MiB = 1 << 20, DiskBytes = 24 * MiB;

    static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task What_changed_is_all_that_is_read_and_laid_over_the_snapshot_it_is_the_disk()
    {
        await using var mount = await BtrfsMount.CreateAsync();
        await using var store = await mount.OpenAsync();
        var files = new CountingFiles(new LocalFiles());
        var pool = Pool(mount, store, files);
        var (disk, path) = await DiskAsync(pool, mount);
        var snapshot = await CopyAsync(pool, disk);
        // The first write after the snapshot goes elsewhere, the second one in place.
        Tool.Run("qemu-io", "-f", "raw", "-n", "-c", "write -P 9 1M 64k", "-c", "write -P 8 1M 64k", "-c", "write -z -u 3M 1M", "-c", "write -P 7 20M 128k", path);

        var changed = new MemoryStream();
        await pool.ExportSinceAsync(disk, snapshot, changed, new Progress<double>(), Stop);

        Assert.Equal(192 << 10, files.BytesRead);
        Assert.InRange(changed.Length, 192 << 10, 1 * MiB);
        Assert.Equal(await File.ReadAllBytesAsync(path, Stop), await LaidOver.ReadAsync(await ReadAsync(store, snapshot), changed.ToArray()));
    }

    [Fact]
    public async Task QEMU_reads_the_disk_from_a_full_export_and_the_changes_over_it()
    {
        Tool.Needs("qemu-img");
        await using var mount = await BtrfsMount.CreateAsync();
        await using var store = await mount.OpenAsync();
        var files = new CountingFiles(new LocalFiles());
        var pool = Pool(mount, store, files);
        var (disk, path) = await DiskAsync(pool, mount);
        var snapshot = await CopyAsync(pool, disk);
        var (full, changes) = (mount.Beside("full.qcow2"), mount.Beside("changes.qcow2"));
        await pool.ExportVolumeAsync(snapshot, full, DiskFormat.Qcow2, new Progress<double>(), Stop);
        Assert.InRange(files.BytesRead, 8 * MiB, 9 * MiB);
        await pool.AskAsync(new VolumeChange.Resize(2L << 30) { Volume = disk }, stop: Stop);
        Tool.Run("qemu-io", "-f", "raw", "-n", "-c", "write -P 9 0 4k", "-c", "discard 4M 1M", "-c", "write -P 7 1500M 100k", path);

        await using (var file = File.Create(changes))
        {
            await pool.ExportSinceAsync(disk, snapshot, file, new Progress<double>(), Stop);
        }

        Tool.Run("qemu-img", "check", changes);
        Tool.Run("qemu-img", "rebase", "-u", "-b", full, "-F", "qcow2", changes);
        Tool.Run("qemu-img", "compare", "-f", "qcow2", "-F", "raw", changes, path);
    }

    /// Every kind of change that file systems tell apart, again and again, each time since the state before.
    [Fact]
    public async Task Whatever_is_done_to_a_file_the_changes_give_it_again()
    {
        await using var mount = await BtrfsMount.CreateAsync();
        await using var store = await mount.OpenAsync();
        var pool = Pool(mount, store, new LocalFiles());
        var (disk, path) = await DiskAsync(pool, mount);
        var random = new Random(20261120);
        for (var round = 0; round < 12; round++)
        {
            var snapshot = await CopyAsync(pool, disk);
            var size = new FileInfo(path).Length;
            for (var change = random.Next(1, 12); change > 0; change--)
            {
                var at = random.Next((int)(size / 4096)) * 4096L;
                var length = Math.Min(size - at, random.Next(1, 200) * 4096L);
                switch (random.Next(5))
                {
                    case 0:
                        Tool.Run("fallocate", "--punch-hole", "--offset", $"{at}", "--length", $"{length}", path);
                        break;
                    case 1:
                        Tool.Run("fallocate", "--keep-size", "--offset", $"{at}", "--length", $"{length}", path);
                        break;
                    case 2 when size < 2 * DiskBytes:
                        size += MiB;
                        await pool.AskAsync(new VolumeChange.Resize(size) { Volume = disk }, stop: Stop);
                        break;
                    default:
                        await using (var file = File.OpenWrite(path))
                        {
                            file.Position = at;
                            var bytes = new byte[length];
                            random.NextBytes(bytes);
                            await file.WriteAsync(bytes, Stop);
                        }
                        break;
                }
            }
            var changed = new MemoryStream();
            await pool.ExportSinceAsync(disk, snapshot, changed, new Progress<double>(), Stop);
            Assert.Equal(await File.ReadAllBytesAsync(path, Stop), await LaidOver.ReadAsync(await ReadAsync(store, snapshot), changed.ToArray()));
            await pool.AskAsync(new DeleteVolumeRequest(snapshot), stop: Stop);
        }
    }

    /// Their bytes lie among the metadata, and all such files would seem to have the same place.
    [Fact]
    public async Task A_file_without_blocks_of_its_own_has_no_place()
    {
        await using var mount = await BtrfsMount.CreateAsync();
        await File.WriteAllTextAsync($"{mount.Path}/small", "small", Stop);
        Assert.Null(Assert.Single(FileExtents.Read($"{mount.Path}/small")).Device);
    }

    /// The writer goes round and round, one block after the other: at any one moment the blocks of the round that lasts come first, and the others are one behind.
    [Fact]
    public async Task A_disk_that_is_written_meanwhile_is_copied_as_it_was_at_one_moment()
    {
        Tool.Needs("qemu-io");
        await using var mount = await BtrfsMount.CreateAsync();
        await using var store = await mount.OpenAsync();
        var files = new CountingFiles(new LocalFiles());
        var pool = Pool(mount, store, files);
        var (disk, path) = await DiskAsync(pool, mount);
        var snapshot = await CopyAsync(pool, disk);
        using var writer = Tool.Start("qemu-io", "-f", "raw", "-n", path);
        var round = 0;
        async Task WriteRoundAsync()
        {
            round++;
            for (var block = 0; block < DiskBytes / MiB; block++)
            {
                // One by one: of several lines that come at once qemu-io takes the first, and waits for more.
                await writer.StandardInput.WriteLineAsync($"write -P {round} {block}M 64k");
                await writer.StandardInput.FlushAsync(Stop);
                while (!(await writer.StandardOutput.ReadLineAsync(Stop) ?? throw new IOException(await writer.StandardError.ReadToEndAsync(Stop))).Contains("ops/sec", StringComparison.Ordinal))
                {
                }
            }
        }
        await WriteRoundAsync();
        var writing = WriteRoundAsync();
        // While the export reads the disk, all of it is written again before each piece.
        var gate = new Lock();
        files.BeforeRead = () =>
        {
            lock (gate)
            {
                return writing = writing.ContinueWith(last => last.IsFaulted ? last : WriteRoundAsync(), TaskScheduler.Default).Unwrap();
            }
        };

        var changed = new MemoryStream();
        try
        {
            await pool.ExportSinceAsync(disk, snapshot, changed, new Progress<double>(), Stop);
            await writing;
        }
        finally
        {
            // Or the disk could not be unmounted.
            writer.Kill();
            await writer.WaitForExitAsync(CancellationToken.None);
        }
        var copy = await LaidOver.ReadAsync(await ReadAsync(store, snapshot), changed.ToArray());
        var blocks = Enumerable.Range(0, DiskBytes / MiB).Select(block => (int)copy[block * MiB]).ToList();
        Assert.True(round > 3, "nothing was written while the disk was read");
        Assert.True(blocks.Zip(blocks.Skip(1)).All(pair => pair.First >= pair.Second) && blocks[0] - blocks[^1] <= 1 && blocks[^1] >= 1, string.Join(' ', blocks));
    }

    [Fact]
    public async Task What_is_no_state_that_stays_is_refused_and_one_that_is_read_stays()
    {
        await using var mount = await BtrfsMount.CreateAsync();
        await using var store = await mount.OpenAsync();
        var files = new CountingFiles(new LocalFiles());
        var pool = Pool(mount, store, files);
        var (disk, path) = await DiskAsync(pool, mount);
        var snapshot = await CopyAsync(pool, disk);
        Tool.Run("qemu-io", "-f", "raw", "-n", "-c", "write -P 9 1M 64k", path);
        Task Export(string of, string since) => pool.ExportSinceAsync(of, since, new MemoryStream(), new Progress<double>(), Stop);

        Assert.Contains("cannot be compared with itself", (await Assert.ThrowsAsync<Refusal>(() => Export(disk, disk))).Message);
        await pool.AttachAsync(snapshot, readOnly: false, Stop);
        Assert.Contains("active for writing", (await Assert.ThrowsAsync<Refusal>(() => Export(disk, snapshot))).Message);
        await pool.DetachAsync(snapshot, force: false);
        using (var program = Tool.Start("qemu-io", "-f", "raw", "-n", $"{mount.Path}/vol/{snapshot}/disk.raw"))
        {
            // It answers when it has the file open.
            await program.StandardInput.WriteLineAsync("length");
            await program.StandardInput.FlushAsync(Stop);
            await program.StandardOutput.ReadLineAsync(Stop);
            var refused = await Assert.ThrowsAsync<Refusal>(() => Export(disk, snapshot));
            program.Kill();
            await program.WaitForExitAsync(Stop);
            Assert.Contains("in use by a program", refused.Message);
        }

        Refusal? kept = null;
        files.BeforeRead = async () => kept = await Assert.ThrowsAsync<Refusal>(() => pool.AskAsync(new DeleteVolumeRequest(snapshot), stop: Stop));
        await Export(disk, snapshot);
        Assert.Contains("busy with another operation", kept!.Message);
        await pool.AskAsync(new DeleteVolumeRequest(snapshot), stop: Stop);
    }

    static LocalStoragePool Pool(BtrfsMount mount, ILocalStore store, IDiskFiles files) =>
        new(store, LocalPlace.Ports("host", Path.GetDirectoryName(mount.Path)!) with { Files = files });

    /// <summary>8 MiB of data on a larger disk.</summary>
    static async Task<(string Volume, string Path)> DiskAsync(LocalStoragePool pool, BtrfsMount mount)
    {
        Tool.Needs("qemu-io");
        var made = await pool.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, DiskBytes, "raw", "disk"), stop: Stop);
        var path = $"{mount.Path}/vol/{made.Volume}/disk.raw";
        Tool.Run("qemu-io", "-f", "raw", "-n", "-c", "write -P 5 0 8M", path);
        return (made.Volume, path);
    }

    static async Task<string> CopyAsync(LocalStoragePool pool, string disk) =>
        (await pool.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "cow", null, Parent: disk), stop: Stop)).Volume;

    static Task<byte[]> ReadAsync(ILocalStore store, string volume) => File.ReadAllBytesAsync($"{store.Place}/vol/{volume}/disk.raw", Stop);
}
