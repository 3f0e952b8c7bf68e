using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Formats.Tests.Foreign;

public sealed class XzIndexTests
{
    /// <summary><c>head -c 100000 /dev/zero | xz</c></summary>
    static readonly byte[] stream = Convert.FromBase64String(
        "/Td6WFoAAATm1rRGAgAhARYAAAB0L+Wj4YafAFNdAABv/f//o7f/Rz5IFXI5YVG4kijmo4YH+e7kHoLTL8U6PAFLsX7JiopNL6MN2X+m44wjEV"
        + "PgWRjFdYrid/i2lH8MasDedElk4ulcU7IE1rH1lwAAAACPxpSiGONw8QABb6CNBgAAkORuUbHEZ/sCAAAAAARZWg==");

    [Fact]
    public async Task The_sizes_of_concatenated_streams_are_added()
    {
        Assert.Equal(100_000, await XzIndex.UnpackedBytesAsync(new Bytes(stream)));
        Assert.Equal(200_000, await XzIndex.UnpackedBytesAsync(new Bytes([.. stream, .. stream])));
    }

    [Fact]
    public async Task A_truncated_file_has_no_size_and_no_damage_causes_an_exception()
    {
        for (var at = 0; at < stream.Length; at++)
        {
            Assert.Equal(0, await XzIndex.UnpackedBytesAsync(new Bytes(stream[..at])));
            for (var value = 0; value <= byte.MaxValue; value++)
            {
                Assert.True(await XzIndex.UnpackedBytesAsync(new Bytes([.. stream[..at], (byte)value, .. stream[(at + 1)..]])) >= 0);
            }
        }
    }

    sealed class Bytes(byte[] content) : IImageArea
    {
        public long SizeBytes => content.Length;

        public ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
        {
            content.AsMemory((int)offsetBytes, buffer.Length).CopyTo(buffer);
            return ValueTask.CompletedTask;
        }
    }
}
