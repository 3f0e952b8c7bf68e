namespace OvirtSpm.Api.Http;

/// <summary>Requests about a registered guest that involve other hosts or domains. They are sent on with the caller's role.</summary>
interface IWholeGuests
{
    Task<GuestInfoReply> GetAsync(Caller caller, string guest);

    Task<IReadOnlyList<GuestSnapshotReply>> SnapshotsAsync(Caller caller, string guest);

    Task<DefinitionReply> StartAnywhereAsync(Caller caller, string guest, StartGuestRequest request);

    /// <summary>Before a start on this host: has the guest's former host save its edits, if that answers.</summary>
    Task FetchEditsAsync(Caller caller, string guest);

    /// <summary>Before a guest is unregistered: drops the entries of the snapshots that none of its disks has any more.</summary>
    Task DropLostSnapshotsAsync(Caller caller, string guest);

    /// <summary>Sends a change of a guest's drives to the guest's own host.</summary>
    /// <returns>Null if this host is to make the change.</returns>
    Task<PlugDiskReply?> PassOnAsync(Caller caller, PlugDiskRequest request);

    /// <inheritdoc cref="PassOnAsync(Caller, PlugDiskRequest)"/>
    Task<PlugDiskReply?> PassOnAsync(Caller caller, UnplugDiskRequest request);
}
