using OvirtSpm.Linux.Tests;
using OvirtSpm.Storage.Local.Kernel;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Local.Tests.Kernel;

/// A volume that is a block device is worked on like one that is a file.
[Trait("suite", "local")]
public class VolumeDeviceTests
{
    const int Block = 4096;

    [Fact]
    public async Task It_is_read_and_written_in_blocks_that_every_volume_has()
    {
        using var file = new ScratchFile(64 * Block);
        using var loop = new LoopDevice(file, 512);
        using (var open = new LocalFiles().Open(loop.Path, readOnly: false, 64 * Block))
        {
            Assert.Equal((Block, 64L * Block), (open.Data.SectorSize, open.Data.SizeBytes));
            await open.Data.WriteAsync(3 * Block, Enumerable.Repeat((byte)7, Block).ToArray());
            await open.Data.FlushAsync();
        }
        using var again = new LocalFiles().Open(loop.Path, readOnly: true, 0);
        var read = new byte[3 * Block];
        await again.Data.ReadAsync(2 * Block, read);
        Assert.Equal((Block, 2 * Block - 1), (Array.IndexOf(read, (byte)7), Array.LastIndexOf(read, (byte)7)));
    }

    [Fact]
    public void Only_one_holds_it_alone()
    {
        using var file = new ScratchFile(64 * Block);
        using var loop = new LoopDevice(file, 512);
        using var second = new LocalFiles().Open(loop.Path, readOnly: false, 0);
        using (var first = new LocalFiles().Open(loop.Path, readOnly: false, 0))
        {
            Assert.True(first.TryLock());
            Assert.False(second.TryLock());
        }
        Assert.True(second.TryLock());
    }

    [Fact]
    public void One_that_is_smaller_than_its_volume_is_not_used()
    {
        using var file = new ScratchFile(64 * Block);
        using var loop = new LoopDevice(file, 512);
        Assert.Contains("are required", Assert.Throws<IOException>(() =>
            new LocalFiles().Open(loop.Path, readOnly: true, 65 * Block)).Message);
    }
}
