using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Local.Tests.Btrfs;

/// <summary>What a qcow2 reads as that lies over something.</summary>
internal static class LaidOver
{
    public static async Task<byte[]> ReadAsync(byte[] below, byte[] file)
    {
        var area = new Area(file);
        Assert.Equal((0, 0), await Qcow2Check.RunAsync(area) is var check ? (check.Corruptions, check.Leaks) : default);
        var image = await Qcow2Image.OpenAsync(area);
        var disk = new byte[image.Header.VirtualSizeBytes];
        below.CopyTo(disk, 0);
        await foreach (var extent in Qcow2Map.ReadAsync(image))
        {
            var place = disk.AsSpan((int)extent.Start, (int)extent.Length);
            switch (extent.Kind)
            {
                case MapKind.Zero:
                    place.Clear();
                    break;
                case MapKind.Data:
                    file.AsSpan((int)extent.Offset!.Value, place.Length).CopyTo(place);
                    break;
            }
        }
        return disk;
    }

    sealed class Area(byte[] file) : IImageArea
    {
        public long SizeBytes => file.Length;

        public ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
        {
            file.AsMemory((int)offsetBytes, buffer.Length).CopyTo(buffer);
            return ValueTask.CompletedTask;
        }
    }
}
