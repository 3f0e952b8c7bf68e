namespace OvirtSpm.DataPath;

/// <summary>How one volume is served.</summary>
/// <param name="Name">Export name, and the tag in messages: the volume's uuid.</param>
/// <param name="MaximumBytes">The most that may be written; whole sectors.</param>
public sealed record VolumeExportOptions(string Name, long MaximumBytes)
{
    public bool ReadOnly { get; init; }

    /// <summary>Clients are told that they may write, also while writes are refused: QEMU never writes to what was read-only when it connected.</summary>
    public bool MayTurn { get; init; }

    /// <summary>Clients are told at least this size: QEMU keeps the one that it connected with, and a disk may be resized below its guest.</summary>
    public long AnnouncedBytes { get; init; }

    /// <summary>R31: no write waits longer than this for space. Below 30 s: then Linux gives up a command of a SATA or IDE disk, and QEMU stands still until it returns.</summary>
    public TimeSpan HoldLimit { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>Between two asks while the answer is <see cref="GrowthAnswer.Later"/>.</summary>
    public TimeSpan AskAgainAfter { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>How long a full pool is remembered: writes in this time fail without asking again.</summary>
    public TimeSpan PoolFullMemory { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Asks whether a change may be issued and issues it, in one; null when it may not be any more. Without it everything may.</summary>
    public Func<Func<ValueTask>, ValueTask?>? Issue { get; init; }

    /// <summary>Pass trims on to the storage. Off: on a LUN shared by hosts a late discard is a late write.</summary>
    public bool PassTrims { get; init; }
}
