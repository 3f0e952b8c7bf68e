using System.Buffers.Binary;
using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Guests.Attachments;

/// <summary>What a disk's path is while the disk is not attached: enough for virt-install to detect its format and size.</summary>
/// <remarks>
/// For a thin disk it is a qcow2 header whose backing file does not exist, so a start without the hook fails with that name.
/// For a raw disk it is empty: a sparse file would accept the guest's writes.
/// </remarks>
static class Placeholder
{
    const int NameAt = 512, Bytes = 1024;
    const uint BackingFormat = 0xE2792ACA;

    static ReadOnlySpan<byte> Name => "not-active-on-this-host"u8;

    public static void Write(string path, VolumeSlot slot)
    {
        using var file = File.Create(path);
        if (slot.Format == VolumeFormat.Raw)
        {
            return;
        }
        using var image = new MemoryStream();
        new Qcow2Writer(image, slot.CapacityBytes).FinishAsync(CancellationToken.None).GetAwaiter().GetResult();
        var bytes = image.ToArray();
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(8), NameAt);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(16), Name.Length);
        // The first header extension: type, length, text.
        BinaryPrimitives.WriteUInt32BigEndian(bytes.AsSpan(104), BackingFormat);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(108), 5);
        "qcow2"u8.CopyTo(bytes.AsSpan(112));
        Name.CopyTo(bytes.AsSpan(NameAt));
        file.SetLength(bytes.Length);
        foreach (var (number, piece) in bytes.Chunk(Bytes).Index().Where(one => one.Item.AsSpan().ContainsAnyExcept((byte)0)))
        {
            RandomAccess.Write(file.SafeFileHandle, piece, (long)number * Bytes);
        }
    }

    public static bool Is(FileInfo file) => file.Length == 0 || SizeOf(file) is not null;

    public static bool Matches(FileInfo file, VolumeSlot slot) =>
        file.Exists && (slot.Format == VolumeFormat.Raw ? file.Length == 0 : SizeOf(file) == slot.CapacityBytes);

    static long? SizeOf(FileInfo file)
    {
        using var handle = File.OpenHandle(file.FullName, share: FileShare.ReadWrite);
        Span<byte> header = stackalloc byte[Bytes];
        return RandomAccess.Read(handle, header, 0) == Bytes && header[NameAt..].StartsWith(Name)
            ? BinaryPrimitives.ReadInt64BigEndian(header[24..]) : null;
    }
}
