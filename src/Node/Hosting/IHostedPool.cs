using OvirtSpm.Guests.Live;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Node.Hosting;

/// <summary>A pool as one host uses it: its volumes here, and how this host leads it. What differs between the kinds of domain is behind this.</summary>
interface IHostedPool : ITakeover
{
    PoolCounters Counters { get; }

    ILiveVolumes Layers { get; }

    /// <summary>What this host answers by reading the storage, without the SPM.</summary>
    RequestHandlers Reading { get; }

    IReadOnlyList<ActiveVolumeReply> Active { get; }

    /// <summary>What is wrong or weak with the storage, as this host sees it.</summary>
    IEnumerable<WarningReply> Warnings { get; }

    /// <summary>A warning for each fragmented disk that this host writes to. The SPM reports those of the whole domain instead.</summary>
    IReadOnlyList<string> FragmentedDisks => [];

    /// <summary>The domain's multipath devices; null where paths are not monitored.</summary>
    IReadOnlyList<MultipathReply>? Multipaths => null;

    /// <summary>Asked once for each term.</summary>
    ILeadingPool PoolOf(ITerm term);

    /// <summary>What an earlier life of this node served goes on; before a host id is held, since guests wait.</summary>
    Task RestoreAsync();

    /// <summary>R11: ends the use of volumes that are not this host's any more.</summary>
    /// <returns>False when it could not be read which these are.</returns>
    Task<bool> DropUnmarkedAsync();

    /// <summary>The host id is held: what its former life left is this one's now.</summary>
    /// <returns>What was found, for people.</returns>
    /// <exception cref="Refusal">It belongs to another machine: the host id is not this host's to use.</exception>
    /// <exception cref="IOException">The storage failed; tried again with <see cref="TendAsync"/>.</exception>
    Task<IReadOnlyList<string>> AdoptAsync(ulong generation);

    /// <summary>Every few seconds while the host id is held: what could not be done at once.</summary>
    Task TendAsync(ulong generation);

    /// <summary>Guests end, or wait for the next life: no write of theirs goes through this process any more.</summary>
    Task CloseAsync();

    /// <summary>The process ends.</summary>
    Task HangUpAsync();

    /// <summary>R23: does what this process writes lie where it was when it started? One caller at a time.</summary>
    /// <returns>What is wrong, for people; null when all is as it was.</returns>
    /// <exception cref="IOException">The storage failed.</exception>
    Task<string?> LookForMoveAsync();

    /// <param name="exclusive">Hold the volume's own lease while it is active.</param>
    Task<ActivateVolumeReply> ActivateAsync(string reference, bool readOnly, bool exclusive);

    /// <param name="force">Also when a guest has it open.</param>
    Task<VolumeReply> DeactivateAsync(string reference, bool force);

    Task<bool> IsActiveHereAsync(string reference);

    /// <summary>Asked by a person of the host that has the volume active.</summary>
    Task<ExtendVolumeReply> ExtendHereAsync(string reference, long sizeBytes);
}
