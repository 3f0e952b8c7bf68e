namespace OvirtSpm.Formats.SpmVolume;

/// <summary>A sector of which two copies are kept.</summary>
public interface ICopiedSector
{
    /// <summary>Grows with everything that is written there.</summary>
    ulong Sequence { get; }
}

/// <summary>What a host writes of itself for as long as one life of its host id lasts.</summary>
public interface IHostSector : ICopiedSector
{
    /// <summary>Of the host id's lease.</summary>
    ulong Generation { get; }
}

/// <summary>Both copies of one sector; null for one that is not believed.</summary>
/// <remarks>A crash in the middle of a write leaves the other one, whole. A host writes its own in turn, the SPM both of the pool's, one after the other.</remarks>
public readonly record struct RecordCopies<T>(T? First, T? Second) where T : class, ICopiedSector
{
    /// <summary>The one with the higher sequence number; null when neither is believed.</summary>
    public T? Newest => Newer(First, Second);

    /// <summary>The copy the next record goes to, 0 or 1: never the newest believed one.</summary>
    public int NextCopy => Newest is not null && ReferenceEquals(Newest, First) ? 1 : 0;

    public ulong NextSequence => (Newest?.Sequence ?? 0) + 1;

    internal static T? Newer(T? first, T? second) => second is null || first?.Sequence >= second.Sequence ? first : second;
}

public static class HostSectors
{
    /// <summary>R28: a record counts only if its generation is the one of the host id's lease.</summary>
    /// <remarks>A late write of an earlier incarnation may lie over one copy; the other then still is the current one's.</remarks>
    public static T? Of<T>(this RecordCopies<T> copies, ulong leaseGeneration) where T : class, IHostSector => RecordCopies<T>.Newer(
        copies.First?.Generation == leaseGeneration ? copies.First : null, copies.Second?.Generation == leaseGeneration ? copies.Second : null);
}
