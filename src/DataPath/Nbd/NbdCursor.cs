using System.Buffers.Binary;
using System.Text;

namespace OvirtSpm.DataPath.Nbd;

/// <summary>Reads the fields of an option's payload. Each method returns false instead of reading past the end.</summary>
internal struct NbdCursor(byte[] data)
{
    int position;

    public readonly bool AtEnd => position == data.Length;

    public bool TryU16(out ushort value)
    {
        var taken = BinaryPrimitives.TryReadUInt16BigEndian(data.AsSpan(position), out value);
        position += taken ? 2 : 0;
        return taken;
    }

    public bool TryU32(out uint value)
    {
        var taken = BinaryPrimitives.TryReadUInt32BigEndian(data.AsSpan(position), out value);
        position += taken ? 4 : 0;
        return taken;
    }

    /// <summary>Reads a u32 length, followed by that many bytes of UTF-8.</summary>
    public bool TryString(out string value)
    {
        value = "";
        if (!TryU32(out var length) || length > NbdProtocol.StringMax || length > data.Length - position)
        {
            return false;
        }

        value = Encoding.UTF8.GetString(data, position, (int)length);
        position += (int)length;
        return true;
    }
}
