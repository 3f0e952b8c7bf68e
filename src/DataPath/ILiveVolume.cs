namespace OvirtSpm.DataPath;

/// <summary>An active volume on either data path: served over NBD by this process, or mapped by device-mapper.</summary>
interface ILiveVolume
{
    /// <summary>The segment table in use.</summary>
    SegmentTable Table { get; }

    /// <summary>The offset up to which guests can write without an extend.</summary>
    long AllocatedBytes { get; }

    /// <summary>
    /// The space that an extend must add beyond <see cref="AllocatedBytes"/>. It receives held writes if no further extend comes (R15).
    /// </summary>
    long ReserveBytes { get; }

    /// <summary>The maximum size to which the volume may be extended.</summary>
    long SizeBytes { get; }

    /// <summary>Deactivation has started or completed.</summary>
    bool IsClosed { get; }

    /// <summary>The number of writes that are currently held.</summary>
    int HeldWrites { get; }

    /// <summary>Guest I/O continues after this process exits.</summary>
    bool OutlivesNode { get; }

    /// <summary>The largest size to which the volume can grow while a guest has it open.</summary>
    long AddressableBytes => long.MaxValue;

    /// <summary>A write has failed for lack of space, and its guest does not seem to have repeated it successfully.</summary>
    bool IsOutOfSpace => false;

    /// <summary>R12: loads a larger table, unless it is stale or would remap data of the live one.</summary>
    Task<GrowOutcome> GrowAsync(SegmentTable next);

    /// <summary>R43, R51: loads a table that is no longer than the live one, and whose extents hold the same image.</summary>
    /// <returns>False if the volume is writable; it then keeps its table.</returns>
    Task<bool> RelocateAsync(SegmentTable next);

    /// <summary>Changes the access mode and the maximum size while a guest may have the volume open. Idempotent.</summary>
    /// <exception cref="IOException">The change is incomplete; the caller must retry.</exception>
    Task SetAccessAsync(bool readOnly, long maximumBytes);

    /// <summary>G4: holds every write until <see cref="SetAccessAsync"/> allows writing. Repeating it changes nothing.</summary>
    /// <param name="current">Reads the present layout, which the writing host may extend.</param>
    /// <param name="holdsReads">Reads wait, too: a QEMU that is resumed must not cache what another host still changes.</param>
    /// <returns>False if this kind of device cannot hold requests.</returns>
    Task<bool> StandByAsync(Func<Task<SegmentTable>> current, bool holdsReads);

    /// <summary>Whether a socket holds the requests of a guest that has migrated away, and whose QEMU has dropped its tables.</summary>
    bool IsYielded => false;

    /// <summary>Rejects new I/O and waits for the writes in flight. A device-mapper device that is open stays active.</summary>
    /// <param name="limit">How long to wait; the outcome reports any writes that are still in flight.</param>
    Task<DeactivateOutcome> DeactivateAsync(TimeSpan limit);

    /// <summary>Like <see cref="DeactivateAsync"/>, but even if the volume is open. All later requests fail.</summary>
    Task<DeactivateOutcome> CutOffAsync(TimeSpan limit);
}
