using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Fuzz.Targets;

/// <summary>The checks before an import, and the qcow2 readers.</summary>
sealed class ImageTarget(DiskFormat format) : FuzzTarget
{
    public override IEnumerable<byte[]> Seeds() => (format switch
    {
        DiskFormat.Vmdk => [Convert("vmdk"), Convert("vmdk -o subformat=streamOptimized"), Convert("vmdk -o zeroed_grain=on")],
        DiskFormat.Vpc => [Convert("vpc"), Convert("vpc -o subformat=fixed,force_size=on")],
        _ => Fixtures("tests/Formats.Tests/Fixtures/qcow2", "*").Append(Convert("qcow2 -c -o cluster_size=4096")),
    }).Select(PackedImage.Pack);

    public override async Task<bool> AcceptsAsync(byte[] input)
    {
        var area = new PackedImage(input);
        await SourceHeader.ReadAsync(area, DiskFormat.Raw);
        var check = await SourceHeader.ReadAsync(area, format);
        Assert.False(check is SourceCheck.Whole { VirtualSizeBytes: <= 0 }, $"{check}");
        return format != DiskFormat.Qcow2 ? check is SourceCheck.Whole : (await Task.WhenAll(
            SucceedsAsync(async () => await Qcow2End.FindAsync(area)),
            SucceedsAsync(async () => await Qcow2Check.RunAsync(area)),
            SucceedsAsync(async () => await Qcow2Bitmaps.ReadAsync(await Qcow2Image.OpenAsync(area))),
            SucceedsAsync(() => MapAsync(area)))).All(succeeded => succeeded);
    }

    static async Task MapAsync(IImageArea area)
    {
        var (image, end) = (await Qcow2Image.OpenAsync(area), 0L);
        await foreach (var extent in Qcow2Map.ReadAsync(image))
        {
            Assert.True(extent.Start == end && extent.Length > 0, "the map has a gap or an overlap");
            end += extent.Length;
        }
        Assert.Equal(image.Header.VirtualSizeBytes, end);
    }

    static async Task<bool> SucceedsAsync(Func<Task> read)
    {
        try
        {
            await read();
            return true;
        }
        catch (Qcow2Refused)
        {
            return false;
        }
    }

    byte[] Convert(string options) => OutputOf($"""
        echo first >raw; truncate -s 128K raw; echo second >>raw; truncate -s 1M raw
        qemu-img convert -f raw -O {options} raw image; cat image
        """);
}
