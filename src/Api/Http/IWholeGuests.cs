namespace OvirtSpm.Api.Http;

/// <summary>Requests about a registered guest that involve other hosts or domains. They are sent on with the caller's role.</summary>
interface IWholeGuests
{
    Task<GuestInfoReply> GetAsync(Caller caller, string guest);

    Task<IReadOnlyList<GuestSnapshotReply>> SnapshotsAsync(Caller caller, string guest);

    /// <summary>The guests of all hosts that write to this domain. Those of a host that does not answer are missing.</summary>
    Task<IReadOnlyList<GuestRunReply>> RunsAsync(Caller caller);

    Task<DefinitionReply> StartAnywhereAsync(Caller caller, string guest, StartGuestRequest request);

    /// <summary>Before a start or a new definition on this host: has the guest's own host save its edits, if that answers.</summary>
    Task FetchEditsAsync(Caller caller, string guest);

    /// <summary>H34: gives libvirt on the guest's own host the revision that this host has just stored.</summary>
    /// <returns>The warnings for the user.</returns>
    Task<IReadOnlyList<string>> PushRevisionAsync(Caller caller, string guest);

    /// <returns>A warning if the guest has more memory than any host that answers; otherwise none.</returns>
    Task<IReadOnlyList<string>> CheckMemoryAsync(Caller caller, DefinitionReply guest);

    /// <summary>Refuses a guest that an operation has claimed, and drops the entries of the snapshots that no disk has any more.</summary>
    /// <param name="force">Only an operation that is known to be running is an obstacle.</param>
    Task PrepareUnregisterAsync(Caller caller, string guest, bool force);

    /// <summary>Sends a change of a guest's drives to the guest's own host.</summary>
    /// <returns>Null if this host is to make the change.</returns>
    Task<PlugDiskReply?> PassOnAsync(Caller caller, PlugDiskRequest request);

    /// <inheritdoc cref="PassOnAsync(Caller, PlugDiskRequest)"/>
    Task<PlugDiskReply?> PassOnAsync(Caller caller, UnplugDiskRequest request);
}
