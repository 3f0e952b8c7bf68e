namespace OvirtSpm.Api.Http;

/// <summary>The operations of the node itself, in addition to pool requests.</summary>
interface INodeService : IStoragePool
{
    IHostService Hosts { get; }

    ITaskService Tasks { get; }

    /// <summary>The tasks on running guests; null on local storage, which has no volume chains.</summary>
    IGuestTasks? GuestTasks => null;

    /// <summary>Null on local storage, where a volume's path never changes.</summary>
    IAttachments? Attachments => null;

    /// <inheritdoc cref="Attachments"/>
    ILibvirtGuests? Libvirt => null;

    /// <summary>Null on local storage, whose guests cannot run on another host.</summary>
    IGuestDefinitions? Definitions => null;

    /// <summary>Null in a local domain.</summary>
    IRestartTarget? RestartTarget => null;

    IGuestCommands? GuestControl => null;

    IRunningGuests? RunningGuests => null;

    IMigrationArrivals? Arrivals => null;

    IMigrationSource? Migrations => null;

    IBackupAges? Backups => null;

    IDiskTransfers Transfers { get; }

    /// <summary>The event log, which records the changes that users request.</summary>
    IPoolHistory History { get; }

    /// <summary>Accepts another host's events for the event log.</summary>
    EventNoticeReply Take(EventNotice notice);

    /// <summary>The node has started, and has yet to acquire its host id.</summary>
    bool IsJoining => false;

    /// <summary>The setting <c>restartGuests</c>.</summary>
    bool RestartsGuests => false;

    StatusReply Status();

    /// <summary>
    /// The status for a client. Just after the node's start, this waits briefly until the SPM's address is verified (R50).
    /// </summary>
    Task<StatusReply> ReadStatusAsync() => Task.FromResult(Status());

    Task<IReadOnlyList<HostReply>> HostsAsync();

    /// <summary>The hosts as they were last read, without I/O.</summary>
    IReadOnlyList<HostReply> KnownHosts() => [];

    /// <summary>Reads which host ids are held now, which the hosts' states show only after this node's next renewal.</summary>
    /// <returns>Null on storage without host ids.</returns>
    Task<IReadOnlySet<int>?> HeldHostIdsAsync() => Task.FromResult<IReadOnlySet<int>?>(null);

    /// <param name="exclusive">Hold the volume's own lease while it is active.</param>
    Task<ActivateVolumeReply> ActivateAsync(string reference, bool readOnly, bool exclusive = false);

    /// <param name="force">Deactivate the volume even if a guest has it open.</param>
    Task<VolumeReply> DeactivateAsync(string reference, bool force = false);

    Task<GuestReply> WatchGuestAsync(WatchGuestRequest request);

    IReadOnlyList<GuestReply> Guests();

    /// <returns>The guests that the node still watches.</returns>
    Task<IReadOnlyList<GuestReply>> ForgetGuestAsync(string name);

    /// <summary>Returns the metrics in the Prometheus text format.</summary>
    string Metrics();

    /// <summary>Returns the SPM's URL, or null if this node is the SPM and its deadline has not passed.</summary>
    /// <param name="volumeActiveHere">If this volume is active on this node, the result is also null: the request is served here.</param>
    /// <exception cref="Refusal">There is no leader at the moment.</exception>
    Task<string?> RedirectToLeaderAsync(string? volumeActiveHere = null);
}
