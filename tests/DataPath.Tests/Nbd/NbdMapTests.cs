using System.Net.Sockets;
using OvirtSpm.DataPath.Nbd;
using OvirtSpm.DataPath.Nbd.Client;
using OvirtSpm.Tests.Doubles;
using Client = OvirtSpm.DataPath.Nbd.Client.NbdClient;

namespace OvirtSpm.DataPath.Tests.Nbd;

public sealed class NbdMapTests : IDisposable
{
    const int MiB = 1 << 20;

    readonly string directory = Directory.CreateTempSubdirectory("spm-nbd-").FullName;

    public void Dispose() => Directory.Delete(directory, recursive: true);

    [Fact]
    public async Task A_client_that_asks_for_the_map_learns_where_data_is_and_reads_the_same_bytes()
    {
        var device = new MemoryDevice(MiB, 4096);
        device.Bytes.AsSpan().Fill(7);
        var path = Path.Combine(directory, "v.sock");
        // Half of it has no extent behind it.
        var export = new VolumeExport(
            new("disk", 2 * MiB) { ReadOnly = true }, new([new(device, 0, MiB)], 1, 1), 4096, new GrowthCallback((_, _) => Task.FromResult(GrowthAnswer.PoolFull)), TimeProvider.System);
        await using var server = NbdServer.Start(path, export);
        await using var client = await Client.ConnectAsync(new UnixDomainSocketEndPoint(path), path, "disk", withMap: true, default);
        Assert.Equal((2L * MiB, true, 4096), (client.SizeBytes, client.HasMap, client.BlockBytes));

        var map = await NbdMap.ReadAsync(client, default);
        Assert.Equal([(true, MiB), (true, MiB), (false, 2L * MiB), (false, 2L * MiB)], [map.RunAt(0), map.RunAt(MiB - 1), map.RunAt(MiB), map.RunAt(2 * MiB - 1)]);

        var read = new byte[8192];
        Assert.Equal(0u, await client.ReadAsync(MiB - 4096, read, default));
        Assert.Equal([.. Enumerable.Repeat((byte)7, 4096), .. new byte[4096]], read);
    }

    /// What a chunk says of itself is a stranger's word.
    [Theory]
    [InlineData(1, "0000000000000000 0102030405", "were not requested")]
    [InlineData(1, "0000000000000063 01", "were not requested")]
    [InlineData(2, "0000000000000064 7FFFFFFF", "were not requested")]
    [InlineData(2, "0000000000000064", "malformed")]
    [InlineData(5, "00000001 00000001", "malformed")]
    [InlineData(9, "", "malformed")]
    [InlineData(1, "0000000000000064 0102", "2 of 4 bytes")]
    public async Task A_chunk_that_does_not_fit_its_request_ends_the_connection(ushort type, string payload, string why)
    {
        var bytes = Convert.FromHexString(payload.Replace(" ", ""));
        var request = new NbdPending(0x64, new byte[4]);
        var failed = await Assert.ThrowsAsync<IOException>(() => request.ReadChunkAsync(new MemoryStream(bytes), 1, type, (uint)bytes.Length, default));
        Assert.Contains(why, failed.Message, StringComparison.Ordinal);
        Assert.False(request.Answer.Task.IsCompleted);
    }

    [Fact]
    public async Task Data_holes_and_errors_in_chunks_make_one_answer()
    {
        var target = new byte[] { 9, 9, 9, 9 };
        var request = new NbdPending(0x64, target);
        Assert.False(await request.ReadChunkAsync(new MemoryStream([0, 0, 0, 0, 0, 0, 0, 0x66, 1, 2]), 0, 1, 10, default));
        Assert.True(await request.ReadChunkAsync(new MemoryStream([0, 0, 0, 0, 0, 0, 0, 0x64, 0, 0, 0, 2]), 1, 2, 12, default));
        Assert.Equal(0u, await request.Answer.Task);
        Assert.Equal([0, 0, 1, 2], target);

        var refused = new NbdPending(0, target);
        Assert.True(await refused.ReadChunkAsync(new MemoryStream([0, 0, 0, 5, 0, 0]), 1, 0x8001, 6, default));
        Assert.Equal(5u, await refused.Answer.Task);
    }
}
