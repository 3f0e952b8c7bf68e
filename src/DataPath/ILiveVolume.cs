namespace OvirtSpm.DataPath;

/// <summary>An active volume, however its guests reach it: served by this process, or mapped by the kernel.</summary>
interface ILiveVolume
{
    /// <summary>The live layout.</summary>
    SegmentTable Table { get; }

    /// <summary>How far guests may write now.</summary>
    long AllocatedBytes { get; }

    /// <summary>What it has beyond <see cref="AllocatedBytes"/> once it grows: kept for writes that wait when there is no answer (R15).</summary>
    long ReserveBytes { get; }

    /// <summary>The most it may become.</summary>
    long SizeBytes { get; }

    /// <summary>It is being deactivated, or was.</summary>
    bool IsClosed { get; }

    /// <summary>Writes waiting for space now.</summary>
    int HeldWrites { get; }

    /// <summary>Its guests go on when this process ends.</summary>
    bool OutlivesNode { get; }

    /// <summary>The largest size that it can take on while a guest has it open.</summary>
    long AddressableBytes => long.MaxValue;

    /// <summary>A write has failed for lack of space, and its guest does not seem to have repeated it successfully.</summary>
    bool IsOutOfSpace => false;

    /// <summary>R12: loads a larger table, unless it could send bytes elsewhere than the live one.</summary>
    Task<GrowOutcome> GrowAsync(SegmentTable next);

    /// <summary>R43: loads a table of the same length whose extents have the same contents.</summary>
    /// <returns>False: the volume accepts writes, and keeps its table.</returns>
    Task<bool> RelocateAsync(SegmentTable next);

    /// <summary>Changes below a guest whether it takes writes, and the most it may become. Asked again, nothing happens.</summary>
    /// <exception cref="IOException">It is not done; ask again.</exception>
    Task TurnAsync(bool readOnly, long maximumBytes);

    /// <summary>G4: holds every write until <see cref="TurnAsync"/> allows writing. Repeating it changes nothing.</summary>
    /// <param name="current">Reads the present layout, which the writing host may extend.</param>
    /// <param name="holdsReads">Reads wait, too: a QEMU that is resumed must not cache what another host still changes.</param>
    /// <returns>False: this kind of device cannot hold requests.</returns>
    Task<bool> StandByAsync(Func<Task<SegmentTable>> current, bool holdsReads);

    /// <summary>Nothing new begins, and what was begun has returned; refused for a map that somebody has open.</summary>
    /// <param name="limit">How long to wait; the outcome says honestly whether that was enough.</param>
    Task<DeactivateOutcome> DeactivateAsync(TimeSpan limit);

    /// <summary>As <see cref="DeactivateAsync"/>, whoever has it open: from now on every request fails.</summary>
    Task<DeactivateOutcome> CutOffAsync(TimeSpan limit);
}
