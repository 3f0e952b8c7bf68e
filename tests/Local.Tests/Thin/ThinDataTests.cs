using OvirtSpm.Storage.Local.Kernel;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.Local.Tests.Thin;

/// The kernel gives back whole chunks of a thin volume, and leaves the rest of a discard as it was.
public class ThinDataTests
{
    const long Chunk = 65536;

    [Theory]
    [InlineData(0, 2 * Chunk, "discard 0+131072")]
    [InlineData(4096, 2 * Chunk, "zero 4096+61440; discard 65536+65536; zero 131072+4096")]
    [InlineData(4096, 8192, "zero 4096+8192")]
    [InlineData(Chunk - 4096, 8192, "zero 61440+8192")]
    [InlineData(Chunk, Chunk + 4096, "discard 65536+65536; zero 131072+4096")]
    public async Task What_is_to_read_as_zeros_is_given_back_or_zeroed(long offset, long length, string expected)
    {
        var device = new Told();
        await new ThinData(device, 4096, Chunk).ZeroAsync(offset, length, mayPunch: true);
        Assert.Equal(expected, string.Join("; ", device.Calls));
    }

    [Theory]
    [InlineData(Chunk, false)]
    [InlineData(0, true)]
    public async Task What_has_to_keep_its_space_is_zeroed(long chunkBytes, bool mayPunch)
    {
        var device = new Told();
        await new ThinData(device, 4096, chunkBytes).ZeroAsync(0, Chunk, mayPunch);
        Assert.Equal("zero 0+65536", Assert.Single(device.Calls));
    }

    sealed class Told : IDataDevice
    {
        public List<string> Calls { get; } = [];

        public string Name => "told";

        public int SectorSize => 512;

        public long SizeBytes => 1 << 30;

        public bool ZeroIsFast => false;

        public ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer) => default;

        public ValueTask WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data) => default;

        public ValueTask WriteDurableAsync(long offsetBytes, ReadOnlyMemory<byte> data) => default;

        public ValueTask FlushAsync() => default;

        public ValueTask ZeroAsync(long offsetBytes, long lengthBytes, bool mayPunch) => Tell($"zero {offsetBytes}+{lengthBytes}");

        public ValueTask DiscardAsync(long offsetBytes, long lengthBytes) => Tell($"discard {offsetBytes}+{lengthBytes}");

        ValueTask Tell(string call)
        {
            Calls.Add(call);
            return default;
        }
    }
}
