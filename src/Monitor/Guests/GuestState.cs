using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Monitor.Guests;

/// <summary>One guest as its watch sees it.</summary>
/// <param name="Connected">A QMP session is open and the disks were read in it.</param>
/// <param name="RunStatus">QEMU's run status: running, io-error, paused…; "unknown" without a session.</param>
/// <param name="Detail">Why the watch is not connected, or why the guest is not resumed; empty otherwise.</param>
/// <param name="Sessions">The number of sessions opened so far; more than 1 means that the watch has reconnected.</param>
/// <param name="IsPausedOnError">The guest is paused on an I/O error on a disk of this pool.</param>
public sealed record GuestState(
    string Name, bool Connected, string RunStatus, string Detail, long Sessions, IReadOnlyList<DiskState> Disks, PausePolicy Policy,
    bool IsPausedOnError)
{
    /// <inheritdoc cref="GuestDisks.VirtualBytes"/>
    public IReadOnlyDictionary<VolumeKey, long> VirtualBytes { get; init; } = new Dictionary<VolumeKey, long>();

    /// <inheritdoc cref="BlockState.InternalSnapshots"/>
    public int InternalSnapshots { get; init; }

    /// <summary>QEMU is connected, and has so far refused every query for its disks.</summary>
    public bool IsUnreadable { get; init; }

    /// <summary>Since when no poll has found the guest running or paused on request. Null between two polls that do.</summary>
    public long? DoubtedSince { get; init; }

    /// <summary>The reason of <see cref="GuestEvent.ShutDown"/> in the last session; null if there was no such event.</summary>
    public string? ShutdownReason { get; init; }

    /// <inheritdoc cref="BlockState.Files"/>
    public IReadOnlyList<string> Files { get; init; } = [];

    /// <inheritdoc cref="GuestDisks.Covered"/>
    public IReadOnlyList<CoveredVolume> Covered { get; init; } = [];

    /// <inheritdoc cref="GuestDisks.OtherTargets"/>
    public IReadOnlyList<string> OtherTargets { get; init; } = [];

    /// <summary>Whether both states have the same connection, run status, open files and virtual sizes.</summary>
    public bool IsLike(GuestState other) =>
        (Connected, Sessions, RunStatus, InternalSnapshots) == (other.Connected, other.Sessions, other.RunStatus, other.InternalSnapshots)
        && Files.SequenceEqual(other.Files) && Covered.SequenceEqual(other.Covered) && OtherTargets.SequenceEqual(other.OtherTargets)
        && VirtualBytes.SequenceEqual(other.VirtualBytes);
}

/// <param name="Overlay">The file that the guest writes to instead of the volume; null if it has no path.</param>
public sealed record CoveredVolume(Guid Volume, string? Overlay);
