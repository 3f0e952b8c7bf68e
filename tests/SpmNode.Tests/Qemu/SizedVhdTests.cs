using System.Buffers.Binary;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Qemu;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.SpmNode.Tests.Qemu;

public sealed class SizedVhdTests
{
    const int Sector = 512;

    /// However it is cut into reads: the creator's name and the sum over it, and not a byte else.
    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Only_who_made_it_reads_differently(int type)
    {
        var bytes = new byte[10 * Sector];
        new Random(type).NextBytes(bytes);
        var footer = Footer(type, "vbox");
        footer.CopyTo(bytes, bytes.Length - Sector);
        var expected = (byte[])bytes.Clone();
        Footer(type, "qem2").CopyTo(expected, bytes.Length - Sector);
        if (type == 3)
        {
            footer.CopyTo(bytes, 0);
            Footer(type, "qem2").CopyTo(expected, 0);
        }
        using var file = new SizedVhd(new MemoryFile(bytes));
        Assert.IsType<SourceCheck.Whole>(await SourceHeader.ReadAsync(file, DiskFormat.Vpc));
        foreach (var step in new[] { 1, 7, 100, Sector, 700, bytes.Length })
        {
            var read = new byte[bytes.Length];
            for (var at = 0; at < read.Length; at += step)
            {
                await file.ReadAsync(at, read.AsMemory(at, Math.Min(step, read.Length - at)));
            }
            Assert.Equal(expected, read);
        }
    }

    static byte[] Footer(int type, string creator)
    {
        var footer = new byte[Sector];
        "conectix"u8.CopyTo(footer);
        System.Text.Encoding.ASCII.GetBytes(creator).CopyTo(footer, 28);
        BinaryPrimitives.WriteInt64BigEndian(footer.AsSpan(48), 9 * Sector);
        BinaryPrimitives.WriteInt32BigEndian(footer.AsSpan(60), type);
        BinaryPrimitives.WriteUInt32BigEndian(footer.AsSpan(64), ~(uint)footer.Sum(value => value));
        return footer;
    }

    sealed class MemoryFile(byte[] bytes) : IImageFile
    {
        public long SizeBytes => bytes.Length;

        public ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
        {
            bytes.AsMemory((int)offsetBytes, buffer.Length).CopyTo(buffer);
            return ValueTask.CompletedTask;
        }

        public void Dispose()
        {
        }
    }
}
