using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Api.Client;

/// <summary>The location of the current SPM, according to the lease and the host records.</summary>
abstract record LeaderRoute
{
    public sealed record Here(ILeadingPool Pool) : LeaderRoute;

    /// <param name="Silence">Details for the error message if the SPM does not respond.</param>
    public sealed record There(int HostId, string Name, string Url, SpmSilence? Silence = null) : LeaderRoute
    {
        /// <summary>
        /// Completes when another term has begun, so that callers can stop waiting for this SPM; null if that is not monitored.
        /// </summary>
        public Task? Replaced { get; init; }
    }

    /// <param name="Why">A human-readable reason why there is no SPM.</param>
    /// <param name="Soon">The lease is passing from one host to the next.</param>
    public sealed record None(string Why, bool Soon = false) : LeaderRoute;
}
