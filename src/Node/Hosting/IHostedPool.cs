using OvirtSpm.Guests.Live;
using OvirtSpm.Guests.Restarts;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Node.Hosting;

/// <summary>The part of a node that depends on the storage kind: activating volumes on this host, and leading the pool.</summary>
interface IHostedPool : ITakeover
{
    PoolCounters Counters { get; }

    ILiveVolumes Layers { get; }

    /// <summary>The handlers of read-only requests, which this host serves without the SPM.</summary>
    RequestHandlers Reading { get; }

    IReadOnlyList<ActiveVolumeReply> Active { get; }

    /// <summary>Problems with the storage, as seen from this host.</summary>
    IEnumerable<WarningReply> Warnings { get; }

    /// <summary>A warning for each fragmented disk that this host writes to. The SPM reports those of the whole domain instead.</summary>
    IReadOnlyList<WarningReply> FragmentedDisks => [];

    /// <summary>The domain's multipath devices; null where paths are not monitored.</summary>
    IReadOnlyList<MultipathReply>? Multipaths => null;

    /// <summary>The encryption of the domain's block devices; null where it is not monitored.</summary>
    IReadOnlyList<EncryptionReply>? Encryption => null;

    /// <summary>Creates the pool that serves requests on the SPM. Called once per term.</summary>
    ILeadingPool PoolOf(ITerm term);

    /// <summary>
    /// Resumes serving the volumes of the previous node process. It runs before the host id is acquired, because guests are waiting.
    /// </summary>
    Task RestoreAsync();

    /// <summary>R11: stops serving the volumes that have been cleared from this host's activation map.</summary>
    /// <returns>False if the map could not be read.</returns>
    Task<bool> DropUnmarkedAsync();

    /// <summary>R40: stops serving all volumes if this host's boot turns out to be fenced. Runs until then, or until a stop.</summary>
    Task WatchForFenceAsync(CancellationToken stop) => Task.CompletedTask;

    /// <summary>Takes over the activations that the previous generation left. Called after the host id has been acquired.</summary>
    /// <returns>Log messages about what was found.</returns>
    /// <exception cref="Refusal">The activations belong to another machine, so this host must not use the host id.</exception>
    /// <exception cref="IOException">The storage failed. <see cref="TendAsync"/> retries.</exception>
    Task<IReadOnlyList<string>> AdoptAsync(ulong generation);

    /// <summary>Retries deferred cleanup. Called every few seconds while the host id is held.</summary>
    Task TendAsync(ulong generation);

    /// <summary>
    /// Stops all guest writes through this process. Volumes that the kernel maps, and files that guests open directly, stay usable.
    /// </summary>
    Task CloseAsync();

    /// <summary>R57: takes the volumes away from their guests, where the kind of storage allows that. It may be repeated.</summary>
    /// <exception cref="IOException">A volume could not be taken away.</exception>
    Task AbandonAsync();

    /// <summary>R65: ends all I/O of this boot's guests.</summary>
    /// <returns>False if the call must be repeated, because a write is still in flight.</returns>
    /// <exception cref="IOException">A volume could not be taken away.</exception>
    Task<bool> CutOffAsync() => Task.FromResult(false);

    /// <summary>R65: sets how this host, as the SPM, records the stops of a host that has withdrawn.</summary>
    void RecordStopsWith(WithdrawnGuests guests)
    {
    }

    /// <summary>Closes any remaining exports. Called last, when the node process is about to exit.</summary>
    Task HangUpAsync();

    /// <summary>R23: checks that the special volumes have not moved since this process started. Calls must not overlap.</summary>
    /// <returns>A description of what has moved; null if nothing has.</returns>
    /// <exception cref="IOException">The storage failed.</exception>
    Task<string?> DetectMoveAsync();

    /// <summary>The SPM's term detects such a move by itself, so the SPM need not call <see cref="DetectMoveAsync"/>.</summary>
    bool TermDetectsMoves => false;

    /// <param name="exclusive">Hold the volume's own lease while it is active.</param>
    Task<ActivateVolumeReply> ActivateAsync(string reference, bool readOnly, bool exclusive);

    /// <param name="force">Deactivate the volume even if a guest has it open.</param>
    Task<VolumeReply> DeactivateAsync(string reference, bool force);

    Task<bool> IsActiveHereAsync(string reference);

    /// <summary>Serves a user's request to extend a volume that is active on this host.</summary>
    Task<ExtendVolumeReply> ExtendHereAsync(string reference, long sizeBytes);
}
