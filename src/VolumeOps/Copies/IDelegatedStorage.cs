namespace OvirtSpm.VolumeOps.Copies;

/// <summary>Port: R55: gives a host that is not the SPM direct access to the volumes of a transfer.</summary>
/// <remarks>The layers come from the SPM and have no segments. The storage supplies those.</remarks>
/// <exception cref="Refusal">This host cannot reach the volumes.</exception>
interface IDelegatedStorage
{
    Task<IRawDisk> OpenAsync(IReadOnlyList<ImageLayer> chain);

    /// <summary>Opens a chain without the SPM. Nothing keeps it from changing or being deleted during a read.</summary>
    Task<IRawDisk> PeekAsync(IReadOnlyList<VolumeInfo> chain);

    /// <summary>Keeps the space of a new volume from being reused, and opens the volume without writing to it.</summary>
    /// <param name="grow">Has the SPM extend the volume to this size.</param>
    /// <param name="mayWrite">Checked before every write.</param>
    Task<HeldVolume> HoldAsync(ImageLayer target, Func<long, Task> grow, Func<bool> mayWrite);
}

/// <param name="Release">Must be called only after all writes have completed.</param>
sealed record HeldVolume(IRawDisk Disk, Func<ValueTask> Release);
