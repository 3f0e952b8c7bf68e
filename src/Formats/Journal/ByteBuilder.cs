using System.Buffers.Binary;
using System.Text;

namespace OvirtSpm.Formats.Journal;

/// <summary>A reusable buffer that appends little-endian values.</summary>
internal sealed class ByteBuilder
{
    private byte[] _bytes = new byte[4096];

    public int Length { get; private set; }

    public ReadOnlySpan<byte> Written => _bytes.AsSpan(0, Length);

    public void Clear() => Length = 0;

    public ByteBuilder U16(ushort value)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(Take(2), value);
        return this;
    }

    public ByteBuilder U32(uint value)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(Take(4), value);
        return this;
    }

    public ByteBuilder U64(ulong value)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(Take(8), value);
        return this;
    }

    public ByteBuilder I64(long value) => U64((ulong)value);

    public ByteBuilder Uuid(Guid value)
    {
        value.TryWriteBytes(Take(16), bigEndian: true, out _);
        return this;
    }

    /// <param name="text">ASCII only, like LVM names, UUIDs and tags. A tag can be thousands of characters long.</param>
    public ByteBuilder Text(string text)
    {
        U16(checked((ushort)text.Length));
        Encoding.ASCII.GetBytes(text, Take(text.Length));
        return this;
    }

    /// <param name="bytes">At most 65,535 bytes, because the length is stored as a u16.</param>
    public ByteBuilder Bytes(ReadOnlySpan<byte> bytes)
    {
        U16(checked((ushort)bytes.Length));
        bytes.CopyTo(Take(bytes.Length));
        return this;
    }

    public void PatchU16(int at, ushort value) => BinaryPrimitives.WriteUInt16LittleEndian(_bytes.AsSpan(at), value);

    private Span<byte> Take(int count)
    {
        if (Length + count > _bytes.Length)
        {
            Array.Resize(ref _bytes, Math.Max(2 * _bytes.Length, Length + count));
        }

        Length += count;
        return _bytes.AsSpan(Length - count, count);
    }
}
