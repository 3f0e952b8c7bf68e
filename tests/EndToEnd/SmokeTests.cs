using System.IO.Compression;
using OvirtSpm.Contracts;
using OvirtSpm.DataPath.Nbd.Client;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.Node.Offline;
using OvirtSpm.Storage.Block.Kernel;
using OvirtSpm.Storage.Block.Offline;
using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.EndToEnd;

/// <summary>The program's main job with three real nodes on a file. It needs no tool and no root.</summary>
public sealed class SmokeTests
{
    const long Mib = 1 << 20;

    [Fact]
    public async Task A_disk_is_written_past_its_end_while_the_SPM_is_killed_and_every_byte_reads_back()
    {
        var (volume, stop) = (Guid.NewGuid(), TestContext.Current.CancellationToken);
        await using var cluster = await NodeCluster.CreateAsync(extent: "8M");
        await CreateThinVolumeAsync(cluster.Lun, volume);
        var nodes = await Task.WhenAll(Enumerable.Range(1, 3).Select(id => cluster.StartAsync(id, "--hold-limit", "110")));
        var spm = await NodeCluster.LeaderAsync(nodes);
        TestNode[] others = [.. nodes.Where(node => node != spm)];
        var active = await others[0].Client.ActivateAsync($"{volume}", readOnly: false);

        // Behind the image's header, in the volume's own offsets: QEMU would put the clusters of a guest there.
        var (first, end) = (Mib / GuestData.BlockBytes, active.AllocatedBytes / GuestData.BlockBytes);
        await using (var disk = await NbdClient.ConnectAsync(active.Socket, active.Volume, stop))
        {
            var guest = new GuestData(volume, disk);
            await guest.WriteAsync(first, end - first + 1);
            var grown = await others[1].Client.AskAsync(new GetVolumeRequest($"{volume}"));
            Assert.True(grown.AllocatedBytes > active.AllocatedBytes, $"{grown}");

            // The last block lies past the new end, so only the next SPM can let it through.
            await spm.KillAsync();
            var last = grown.AllocatedBytes / GuestData.BlockBytes;
            await guest.WriteAsync(end + 1, last - end);
            await guest.FlushAsync();
            var next = await NodeCluster.LeaderAsync(others);
            Assert.Contains("stopped without releasing the role", await next.TakeoverFromAsync(spm), StringComparison.Ordinal);
            Assert.True((await next.Client.AskAsync(new GetVolumeRequest($"{volume}"))).AllocatedBytes > grown.AllocatedBytes);
            end = last + 1;
        }

        // Read back on the other host, through the metadata that the new SPM wrote.
        await others[0].Client.DeactivateAsync($"{volume}");
        var again = await others[1].Client.ActivateAsync($"{volume}", readOnly: true);
        await using (var disk = await NbdClient.ConnectAsync(again.Socket, again.Volume, stop))
        {
            await new GuestData(volume, disk).ReadBackAsync(first, end - first);
        }
        (await CliSpm.RunAsync("domain", "check", "--lun", cluster.Lun)).Succeeded();
    }

    static async Task CreateThinVolumeAsync(string lun, Guid volume)
    {
        var ports = CommandPorts.Offline() with { Imager = space => new RecordedImager(space) };
        await using var pool = new OfflineStoragePool(
            LunAccess.OpenLun(lun, readOnly: false), () => LunAccess.OpenLun(lun, readOnly: false), ports, wait: false);
        await pool.AskAsync(new CreateVolumeRequest($"{volume}", null, 1024 * Mib, "cow", "disk"));
    }

    /// <summary>Writes the empty image of 1 GiB that qemu-img created for the fixtures.</summary>
    sealed class RecordedImager(IExtentSpace space) : IVolumeImager
    {
        public async Task CreateCowAsync(
            string volume, IReadOnlyList<SegmentReply> segments, long virtualSizeBytes, Func<bool> mayWrite, ParentName? parent = null)
        {
            using var packed = File.OpenRead(Clone.At("tests/Formats.Tests/Fixtures/qcow2/plain.qcow2.gz"));
            using var file = new GZipStream(packed, CompressionMode.Decompress);
            var image = new byte[Mib];
            file.ReadAtLeast(image, image.Length, throwOnEndOfStream: false);
            var start = space.Segment(volume, segments[0]);
            await start.Device.WriteDurableAsync(start.DeviceOffsetBytes, image);
        }

        public Task ZeroAsync(IReadOnlyList<SegmentReply> segments, Func<bool> mayWrite, Action<long>? done = null) =>
            throw new NotSupportedException();

        public Task<IReadOnlyList<string>> DiscardAsync(IReadOnlyList<SegmentReply> segments, Func<bool> mayWrite, Action<long>? done) =>
            throw new NotSupportedException();
    }
}
