using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Coordination.Hosts;

/// <summary>A host id whose sector shows it as held, or is damaged.</summary>
/// <param name="Lease">Meaningless unless <paramref name="Error"/> is None.</param>
sealed record HostHolder(int HostId, RecordError Error, LeaderRecord? Lease)
{
    public bool IsReadable => Error == RecordError.None;

    /// <summary>A description for messages.</summary>
    public string Name => IsReadable ? $"host id {HostId} ('{Lease!.Resource}')" : $"host id {HostId} (its sector is damaged: {Error})";

    /// <summary>True if the host id was not renewed, released or reacquired between the two reads.</summary>
    public bool IsUnchanged(HostHolder now) =>
        IsReadable && now.IsReadable && HostId == now.HostId && Lease!.OwnerGeneration == now.Lease!.OwnerGeneration
            && Lease.Timestamp == now.Lease.Timestamp;
}
