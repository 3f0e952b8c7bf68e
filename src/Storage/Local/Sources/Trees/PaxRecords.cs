using System.Buffers.Binary;
using System.Globalization;
using System.Text;

namespace OvirtSpm.Storage.Local.Sources.Trees;

/// <summary>The records of an extended header: <c>LENGTH KEY=VALUE\n</c>, where a value may hold any byte (POSIX, pax).</summary>
sealed class PaxRecords
{
    public static readonly PaxRecords None = new([]);

    readonly Dictionary<string, byte[]> values = [];

    /// <exception cref="InvalidDataException">A record is malformed.</exception>
    public PaxRecords(ReadOnlySpan<byte> records)
    {
        while (!records.IsEmpty)
        {
            var blank = records.IndexOf((byte)' ');
            if (blank < 0 || !int.TryParse(records[..blank], NumberStyles.None, CultureInfo.InvariantCulture, out var length)
                || length <= blank + 1 || length > records.Length || records[length - 1] != '\n'
                || records[blank..length].IndexOf((byte)'=') is var equals && equals < 0)
            {
                throw new InvalidDataException("an extended header has a malformed record");
            }
            // Tar skips blanks before a key, and ends it at a NUL.
            var key = TarHeader.Text(records.Slice(blank, equals)).TrimStart(' ', '\t');
            values[key] = records[(blank + equals + 1)..(length - 1)].ToArray();
            records = records[length..];
        }
    }

    public IEnumerable<string> Keys => values.Keys;

    /// <exception cref="InvalidDataException">The size is not a valid number.</exception>
    public long? Size => Text("size") is not { } digits ? null
        : long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var size) && size < 1L << 62 ? size
        : throw new InvalidDataException("the size in an extended header is not a number");

    /// <exception cref="InvalidDataException">
    /// The value is empty or contains a NUL, which versions of tar interpret differently.
    /// </exception>
    public string? Text(string key) => !values.TryGetValue(key, out var value) ? null
        : value.Length > 0 && !value.Contains((byte)0) ? Encoding.UTF8.GetString(value)
        : throw new InvalidDataException($"the {key} in an extended header is empty or contains a NUL");

    /// <summary>Records for the ACLs that <c>tar --xattrs</c> stored as attributes only: <c>tar --acls</c> would remove those.</summary>
    public byte[] MissingAcls() => Encoding.ASCII.GetBytes(MissingAcl("access") + MissingAcl("default"));

    /// <remarks>Little-endian: u32 version 2, then entries of u16 tag, u16 permissions, u32 id (Linux, posix_acl_xattr.h).</remarks>
    string MissingAcl(string kind)
    {
        if (values.ContainsKey($"SCHILY.acl.{kind}")
            || values.GetValueOrDefault($"SCHILY.xattr.system.posix_acl_{kind}") is not [2, 0, 0, 0, .. var entries]
            || entries.Length % 8 != 0)
        {
            return "";
        }
        var record = $" SCHILY.acl.{kind}={string.Join(',', entries.Chunk(8).Select(AclEntry))}\n";
        // The length counts its own digits.
        return $"{record.Length + $"{record.Length + $"{record.Length}".Length}".Length}{record}";
    }

    static string AclEntry(byte[] entry)
    {
        var id = BinaryPrimitives.ReadUInt32LittleEndian(entry.AsSpan(4));
        var whose = entry[0] switch
        {
            1 => "user:",
            2 => $"user:{id}",
            4 => "group:",
            8 => $"group:{id}",
            16 => "mask:",
            32 => "other:",
            _ => throw new InvalidDataException("an ACL has an entry of an unknown type"),
        };
        return $"{whose}:{string.Concat("rwx".Select((letter, at) => (entry[2] & (4 >> at)) == 0 ? '-' : letter))}";
    }
}
