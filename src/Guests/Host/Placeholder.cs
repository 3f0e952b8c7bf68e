using System.Buffers.Binary;
using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Host;

/// <summary>The target of a disk's path while the disk is not attached: a socket without a listener.</summary>
/// <remarks>The path exists, as virt-install requires, but no program can open it, and libvirt does not list it as a volume.</remarks>
static class Placeholder
{
    public const string Name = "not-active-on-this-host";

    const int ClusterBytes = 1 << 16, NameOffset = 512;

    public static void Create(string folder) => SocketFile.Ensure(Path.Combine(folder, Name));

    /// <summary>Recognizes the placeholder files of earlier releases, unless something was written to them.</summary>
    /// <remarks>Such a file is either empty, or a qcow2 image without data clusters whose backing file is <see cref="Name"/>.</remarks>
    public static bool IsUnusedImage(FileInfo file)
    {
        if (file.Length is 0 or > 64 * ClusterBytes)
        {
            return file.Length == 0;
        }
        var bytes = File.ReadAllBytes(file.FullName);
        if (bytes.Length < ClusterBytes || !bytes.AsSpan(NameOffset).StartsWith("not-active-on-this-host"u8))
        {
            return false;
        }
        // A guest's first write appends clusters, long before QEMU writes the tables that point to them.
        var sizeBytes = BinaryPrimitives.ReadInt64BigEndian(bytes.AsSpan(24));
        using var unused = new MemoryStream();
        if (sizeBytes is > 0 and <= DomainLimits.LargestDiskBytes)
        {
            new Qcow2Writer(unused, sizeBytes).FinishAsync(CancellationToken.None).GetAwaiter().GetResult();
        }
        return unused.Length == bytes.Length && unused.ToArray().AsSpan(2 * NameOffset).SequenceEqual(bytes.AsSpan(2 * NameOffset));
    }
}
