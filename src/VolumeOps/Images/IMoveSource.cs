namespace OvirtSpm.VolumeOps.Images;

/// <summary>Port: the source pool of a move, as seen by its current SPM.</summary>
interface IMoveSource
{
    Guid Domain { get; }

    /// <summary>Holds a volume and its snapshots while they are copied, and then removes them from the source.</summary>
    /// <param name="copy">
    /// Copies the chain, which cannot be activated or changed meanwhile. An exception propagates, and nothing is removed.
    /// </param>
    /// <returns>
    /// True if the removal is committed. False if the SPM, with its fence still open, found no such volume; nothing was copied.
    /// </returns>
    /// <exception cref="Refusal">
    /// The move was refused. If <paramref name="copy"/> had already completed, the outcome of the removal is unknown.
    /// </exception>
    Task<bool> DepartAsync(string reference, Func<ILeavingChain, Task> copy);

    /// <summary>R48: what the source has recorded about a departure; null if nothing.</summary>
    Task<TaskReply?> RecallAsync(RequestId departure);

    /// <summary>Keeps a volume and its snapshots unchanged while they are copied. Guests may go on reading them.</summary>
    Task LendAsync(string reference, Func<ILeavingChain, Task> copy);
}

/// <summary>The volumes that are being moved or copied out of the source domain.</summary>
interface ILeavingChain
{
    /// <summary>The id under which the source records the removal; null if the volumes stay there.</summary>
    RequestId? Departure { get; }

    /// <summary>The extent size of the source domain.</summary>
    long ExtentBytes { get; }

    /// <summary>The chain's volumes, leaf first.</summary>
    IReadOnlyList<MovedVolume> Volumes { get; }

    /// <summary>The template below the volumes, which stays in its domain.</summary>
    Guid? Template => Volumes[^1].Slot is { HasParent: true } slot ? slot.Parent : null;

    /// <summary>The buffers for a <see cref="CopyPipeline"/>, if the source can read directly into them; otherwise empty.</summary>
    Memory<byte> Buffers => default;

    /// <param name="offsetBytes">The sector-aligned offset from the start of the volume.</param>
    Task ReadAsync(Guid volume, long offsetBytes, Memory<byte> into);
}
