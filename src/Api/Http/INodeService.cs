namespace OvirtSpm.Api.Http;

/// <summary>What a node answers for itself, beside requests to its pool.</summary>
interface INodeService : IStoragePool
{
    IHostService Hosts { get; }

    ITaskService Tasks { get; }

    /// <summary>Null where volumes are not part of chains.</summary>
    IGuestTasks? GuestTasks => null;

    /// <summary>Null on local storage, where a volume's path never changes.</summary>
    IAttachments? Attachments => null;

    /// <inheritdoc cref="Attachments"/>
    ILibvirtGuests? Libvirt => null;

    IBackupAges? Backups => null;

    IDiskTransfers Transfers { get; }

    /// <summary>Told what people change.</summary>
    IPoolHistory History { get; }

    /// <summary>Another host tells what happened there.</summary>
    EventNoticeReply Take(EventNotice notice);

    StatusReply Status();

    /// <summary>
    /// The status for a client. Just after the node's start, this waits briefly until the SPM's address is verified (R50).
    /// </summary>
    Task<StatusReply> ReadStatusAsync() => Task.FromResult(Status());

    Task<IReadOnlyList<HostReply>> HostsAsync();

    /// <param name="exclusive">Hold the volume's own lease while it is active.</param>
    Task<ActivateVolumeReply> ActivateAsync(string reference, bool readOnly, bool exclusive = false);

    /// <param name="force">Also when a guest has it open.</param>
    Task<VolumeReply> DeactivateAsync(string reference, bool force = false);

    Task<GuestReply> WatchGuestAsync(WatchGuestRequest request);

    IReadOnlyList<GuestReply> Guests();

    /// <returns>Whom it watches still.</returns>
    Task<IReadOnlyList<GuestReply>> ForgetGuestAsync(string name);

    /// <summary>Prometheus text.</summary>
    string Metrics();

    /// <summary>Null when this node answers: it is the SPM with a deadline that holds. Otherwise the leader's URL.</summary>
    /// <param name="volumeActiveHere">A volume that, when it is active on this node, is also answered here.</param>
    /// <exception cref="Refusal">There is no leader at the moment.</exception>
    Task<string?> RedirectToLeaderAsync(string? volumeActiveHere = null);
}
