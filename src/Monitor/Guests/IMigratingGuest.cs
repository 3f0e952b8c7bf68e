namespace OvirtSpm.Monitor.Guests;

/// <summary>What libvirt says about a guest's QEMU on this host.</summary>
public enum CopyState
{
    /// <summary>libvirt does not answer.</summary>
    Unknown,
    Gone,

    /// <summary>libvirt is still sending or receiving the guest.</summary>
    Migrating,
    Running,

    /// <summary>A migration has left it paused.</summary>
    Halted,

    /// <summary>Its user or its storage has paused it.</summary>
    Paused,
}

/// <param name="Pass">How often QEMU has begun to go through the memory.</param>
public sealed record CopyProgress(long TotalBytes, long RemainingBytes, long Pass, bool IsPaused)
{
    /// <summary>The destination may have all of the guest.</summary>
    public bool MayBeComplete => IsPaused && RemainingBytes == 0;
}

/// <summary>Port: the calls to libvirt about one guest that migrates.</summary>
public interface IMigratingGuest
{
    /// <param name="memory">Null for the address that the destination's libvirt offers.</param>
    /// <param name="isShared">The pool knows that both hosts share the guest's files, whatever their file system is.</param>
    /// <returns>Why it has failed; null if it has succeeded.</returns>
    Task<string?> RunAsync(string connection, string? memory, bool movesDefinition, bool isShared);

    Task<CopyState> LookAsync();

    /// <returns>Null if libvirt does not answer.</returns>
    Task<CopyProgress?> MeasureAsync();

    /// <summary>QEMU drops a disk for good if it cannot reopen it after a failed migration. The call taints the domain.</summary>
    Task<bool> HasDroppedDiskAsync();

    Task TryAbortAsync();

    Task TryResumeAsync();

    /// <summary>
    /// If a disk fails or is full just after the arrival, libvirt takes the pause for the user's, which nothing would end. After a resume,
    /// the next pause has the right reason.
    /// </summary>
    Task TryResumeAfterEarlyErrorAsync();
}
