namespace OvirtSpm.VolumeOps.Images;

/// <summary>Port: the pool that a volume leaves, as its SPM of now sees it.</summary>
interface IMoveSource
{
    Guid Domain { get; }

    /// <summary>Lets a volume and all below it go, once it is whole elsewhere.</summary>
    /// <param name="copy">While it runs nobody activates or changes any of it. What it throws is thrown, and everything stays.</param>
    /// <returns>True: the removal is committed. False: its SPM, under its fence, has no such volume, and nothing was copied.</returns>
    /// <exception cref="Refusal">It is not let go; thrown after <paramref name="copy"/> returned: whether it is gone is not known.</exception>
    Task<bool> DepartAsync(string reference, Func<ILeavingChain, Task> copy);

    /// <summary>R48: what the source has recorded about a departure; null if nothing.</summary>
    Task<TaskReply?> RecallAsync(RequestId departure);

    /// <summary>Keeps a volume and its snapshots unchanged while they are copied. Guests may go on reading them.</summary>
    Task LendAsync(string reference, Func<ILeavingChain, Task> copy);
}

/// <summary>What leaves.</summary>
interface ILeavingChain
{
    /// <summary>The id under which the source records the removal; null if the volumes stay there.</summary>
    RequestId? Departure { get; }

    /// <summary>Of its domain.</summary>
    long ExtentBytes { get; }

    /// <summary>Leaf first.</summary>
    IReadOnlyList<MovedVolume> Volumes { get; }

    /// <summary>The template below the volumes, which stays in its domain.</summary>
    Guid? Template => Volumes[^1].Slot is { HasParent: true } slot ? slot.Parent : null;

    /// <param name="offsetBytes">From the start of the volume; whole sectors.</param>
    Task ReadAsync(Guid volume, long offsetBytes, Memory<byte> into);
}
