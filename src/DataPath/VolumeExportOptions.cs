namespace OvirtSpm.DataPath;

/// <summary>How one volume is served.</summary>
/// <param name="Name">The volume's UUID, used as the export name and in messages.</param>
/// <param name="MaximumBytes">The offset up to which clients may write; a multiple of the sector size.</param>
public sealed record VolumeExportOptions(string Name, long MaximumBytes)
{
    public bool ReadOnly { get; init; }

    /// <summary>
    /// Advertise the export as writable even while it rejects writes, because QEMU never writes to one that was read-only when it
    /// connected.
    /// </summary>
    public bool MayBecomeWritable { get; init; }

    /// <summary>
    /// The minimum size that a writable export advertises. QEMU keeps the size that it connected with, and the disk may be resized live.
    /// </summary>
    public long AnnouncedBytes { get; init; }

    /// <summary>
    /// R31: how long a write may wait for space. Keep it below 30 s, when Linux times out a SATA or IDE command and QEMU blocks until that
    /// command completes.
    /// </summary>
    public TimeSpan HoldLimit { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>The delay before an extend request is retried after <see cref="GrowthAnswer.Later"/>.</summary>
    public TimeSpan RetryDelay { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// How long writes beyond the end fail at once, without a new request, after the pool was full or the hold limit expired.
    /// </summary>
    public TimeSpan PoolFullMemory { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Checks the fence and issues a write in one step; returns null if the fence is closed. If unset, writes are not fenced.
    /// </summary>
    public Func<Func<ValueTask>, ValueTask?>? Issue { get; init; }

    /// <summary>
    /// Whether to pass a trim on to the storage. It is fenced like a write, because a late discard is as harmful as a late write.
    /// </summary>
    public Func<bool> PassTrims { get; init; } = () => false;
}
