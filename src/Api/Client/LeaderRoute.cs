using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Api.Client;

/// <summary>Where the SPM of now is, as far as the lease and the host records tell.</summary>
abstract record LeaderRoute
{
    public sealed record Here(ILeadingPool Pool) : LeaderRoute;

    /// <param name="Silence">What is known in case that it does not answer.</param>
    public sealed record There(int HostId, string Name, string Url, SpmSilence? Silence = null) : LeaderRoute
    {
        /// <summary>Completes when another term has begun, so that no answer is worth waiting for; null where nobody watches.</summary>
        public Task? Replaced { get; init; }
    }

    /// <param name="Why">For people.</param>
    /// <param name="Soon">The lease is on its way from one host to the next.</param>
    public sealed record Nobody(string Why, bool Soon = false) : LeaderRoute;
}
