using OvirtSpm.Formats.Foreign;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Tests.Doubles;

/// <summary>A disk to import of which nothing is read.</summary>
static class TestSource
{
    public static ImageSource Of(long bytes) => new("disk.raw", DiskFormat.Raw, new NoFile(), bytes);

    sealed class NoFile : IImageFile
    {
        public long SizeBytes => 0;

        public ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer) => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
