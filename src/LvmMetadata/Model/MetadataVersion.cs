namespace OvirtSpm.LvmMetadata.Model;

/// <summary>Orders metadata texts by epoch, and then by sequence number.</summary>
/// <param name="Epoch">The version of the writer's lease; 0 for a text without an epoch tag.</param>
/// <param name="Seqno">LVM's own counter, the only order stock lvm2 knows (R3 keeps both orders the same).</param>
public readonly record struct MetadataVersion(ulong Epoch, uint Seqno) : IComparable<MetadataVersion>
{
    public int CompareTo(MetadataVersion other) =>
        Epoch != other.Epoch ? Epoch.CompareTo(other.Epoch) : Seqno.CompareTo(other.Seqno);

    public static bool operator <(MetadataVersion left, MetadataVersion right) => left.CompareTo(right) < 0;

    public static bool operator >(MetadataVersion left, MetadataVersion right) => left.CompareTo(right) > 0;

    public static bool operator <=(MetadataVersion left, MetadataVersion right) => left.CompareTo(right) <= 0;

    public static bool operator >=(MetadataVersion left, MetadataVersion right) => left.CompareTo(right) >= 0;

    public override string ToString() => $"epoch {Epoch} seqno {Seqno}";
}
