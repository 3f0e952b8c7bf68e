using System.Security.Cryptography;
using OvirtSpm.Node.Offline;
using OvirtSpm.Storage.Block.Spm.Images;

namespace OvirtSpm.Storage.Block.Offline;

/// <summary>Locates a disk on a LUN for a <see cref="RescueExport"/>.</summary>
static class LunDisk
{
    const int ChunkBytes = 4 << 20;

    public static async Task<StoredDisk> ReadAsync(ILun lun, string reference, Func<LiveMark, Task<bool>> isDecided, CancellationToken stop)
    {
        var view = await new LunReader(lun).ViewAsync();
        var rescue = new RescueChain(
            view.Volumes, isDecided, raw => Task.FromResult<long?>(view.VirtualBytes(raw)), layer => view.TruncationAsync(layer).AsTask());
        var chain = await rescue.ReadAsync(view.Find(reference));
        var layers = chain.Select(volume => VolumeGroupWork.LayerOf(view.Group, volume)).ToList();
        layers.ForEach(layer => view.Domain.Devices.Require(view.Group, layer.Volume));
        var users = (await LunReader.UsersAsync(view.Domain, [chain[0]]))(chain[0]);
        // A LUN has no modification time. In an unused domain, a writer has to join first, which changes its host id's sector.
        var content = users is [] && await HostWatch.HeldAsync(view.Domain) is []
            ? await HashAsync(view.Domain.Ids.ReadAsync, view.Domain.Geometry.AlignBytes, stop)
            : await HashAsync(view.ImageOf(chain[0])!.ReadAsync, layers[0].SizeBytes, stop);
        var places = chain.Zip(layers, (volume, layer) => $"{StoredDisk.StampOf(volume)} {string.Join(' ', layer.Segments)}");
        return new StoredDisk(view.Domain, layers, string.Join('\n', places.Append(content)))
            { ActiveOn = [.. users.Select(user => user.Describe(withHostId: true))], Warning = rescue.Warning };
    }

    static async Task<string> HashAsync(Func<long, Memory<byte>, ValueTask> read, long length, CancellationToken stop)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var buffer = new byte[ChunkBytes];
        for (var offset = 0L; offset < length; offset += ChunkBytes)
        {
            stop.ThrowIfCancellationRequested();
            var chunk = buffer.AsMemory(0, (int)Math.Min(ChunkBytes, length - offset));
            await read(offset, chunk);
            hash.AppendData(chunk.Span);
        }
        return Convert.ToHexString(hash.GetHashAndReset());
    }
}
