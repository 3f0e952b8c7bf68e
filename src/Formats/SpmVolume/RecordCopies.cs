namespace OvirtSpm.Formats.SpmVolume;

/// <summary>A sector of which two copies are kept.</summary>
public interface ICopiedSector
{
    /// <summary>Increases with every update.</summary>
    ulong Sequence { get; }
}

/// <summary>A record that a host writes about itself, stamped with the generation of its host id.</summary>
public interface IHostSector : ICopiedSector
{
    /// <summary>The generation of the host id when the record was written.</summary>
    ulong Generation { get; }
}

/// <summary>Both copies of a record; an invalid copy is null.</summary>
/// <remarks>
/// A torn write leaves the other copy intact. Host and member records alternate between the copies; other records are written to both, one
/// after the other.
/// </remarks>
public readonly record struct RecordCopies<T>(T? First, T? Second) where T : class, ICopiedSector
{
    /// <summary>The valid copy with the higher sequence number; null if neither is valid.</summary>
    public T? Newest => Newer(First, Second);

    /// <summary>The copy to write next, 0 or 1. It is never the newest valid one.</summary>
    public int NextCopy => Newest is not null && ReferenceEquals(Newest, First) ? 1 : 0;

    public ulong NextSequence => (Newest?.Sequence ?? 0) + 1;

    internal static T? Newer(T? first, T? second) => second is null || first?.Sequence >= second.Sequence ? first : second;
}

public static class HostSectors
{
    /// <summary>R28: returns the newest copy whose generation matches that of the host id.</summary>
    /// <remarks>A late write of an earlier generation may have overwritten one copy; the other is then still usable.</remarks>
    public static T? Of<T>(this RecordCopies<T> copies, ulong leaseGeneration) where T : class, IHostSector => RecordCopies<T>.Newer(
        copies.First?.Generation == leaseGeneration ? copies.First : null, copies.Second?.Generation == leaseGeneration ? copies.Second : null);
}
