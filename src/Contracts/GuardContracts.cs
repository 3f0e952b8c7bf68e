namespace OvirtSpm.Contracts;

/// <param name="On">Turns the guard on or off; null only queries it.</param>
public sealed record GuardRequest(bool? On) : IVolumeGroupRequest<GuardReply>
{
    bool IPoolRequest.OnlyReads => On is null;
}

/// <summary>The state of the guard, which prevents stock lvm2 on any host from changing the domain.</summary>
/// <param name="SystemId">The volume group's LVM system ID, whichever program set it; null if it has none.</param>
/// <param name="NoAutoActivation">lvm2 does not activate the volumes automatically when the device appears.</param>
/// <param name="Refused">The operations that stock lvm2 refuses in the current state.</param>
/// <param name="NotStopped">The lvm2 operations that are still possible.</param>
/// <param name="Changed">False if the guard was already in the requested state, or was only queried.</param>
public sealed record GuardReply(
    string VolumeGroup, bool On, string? SystemId, bool NoAutoActivation, IReadOnlyList<string> Refused, IReadOnlyList<string> NotStopped, uint Seqno, bool Changed = false);
