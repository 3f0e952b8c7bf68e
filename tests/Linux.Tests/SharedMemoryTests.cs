using OvirtSpm.Linux.Processes;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Linux.Tests;

public sealed class SharedMemoryTests
{
    [Fact]
    public unsafe void Both_sides_map_the_same_bytes_at_the_start_of_a_huge_page()
    {
        using var created = SharedMemory.TryCreate()!;
        using var opened = SharedMemory.TryOpen(created.Address)!;
        Assert.False(opened.Memory.Span.ContainsAnyExcept((byte)0));

        new Random(1).NextBytes(created.Memory.Span);

        Assert.True(opened.Memory.Span.SequenceEqual(created.Memory.Span));
        using var first = created.Memory.Pin();
        using var second = opened.Memory.Pin();
        Assert.Equal(0, (long)first.Pointer % AlignedBuffer.HugePageBytes);
        Assert.Equal(0, (long)second.Pointer % AlignedBuffer.HugePageBytes);
    }

    [Theory]
    [InlineData(256L << 20, CopyPipeline.BufferBytes)]
    [InlineData(2L << 30, CopyPipeline.LargeBufferBytes)]
    public void The_kernel_allocates_only_the_buffers_that_a_copy_uses(long dataBytes, int bufferBytes)
    {
        using var memory = SharedMemory.TryCreate()!;
        Assert.Equal(0, AllocatedBytes());
        Assert.Equal(bufferBytes, memory.BuffersFor(dataBytes).Length);
        Assert.InRange(AllocatedBytes(), 0, bufferBytes);

        long AllocatedBytes() =>
            512 * long.Parse(Tool.Run("stat", "-L", "-c", "%b", $"/proc/{memory.Address.Process}/fd/{memory.Address.Descriptor}"));
    }

    [Theory]
    [InlineData((1 << 20) - 4096)]
    [InlineData(DirectTwin.RequestBytes + (1 << 20))]
    [InlineData((2 * DirectTwin.RequestBytes) + (1 << 20) + 511)]
    public async Task A_file_is_written_from_it_and_read_into_it_in_direct_and_cached_parts(int lengthBytes)
    {
        var path = Path.Combine(Path.GetTempPath(), $"spm-shared-{Guid.NewGuid():N}");
        var expected = new byte[lengthBytes];
        new Random(2).NextBytes(expected);
        using var shared = SharedMemory.TryCreate()!;
        var buffer = shared.Memory[..lengthBytes];
        expected.CopyTo(buffer);
        try
        {
            await using (var file = new BulkFile(path))
            {
                await file.WriteAsync(buffer, TestContext.Current.CancellationToken);
            }
            buffer.Span.Clear();
            using var image = ImageFile.Open(path);
            await image.ReadAsync(0, buffer);

            Assert.Equal(expected, await File.ReadAllBytesAsync(path, TestContext.Current.CancellationToken));
            Assert.Equal(expected, buffer.ToArray());
        }
        finally
        {
            File.Delete(path);
        }
    }
}
