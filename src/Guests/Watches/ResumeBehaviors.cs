using System.Collections.Immutable;

namespace OvirtSpm.Guests.Watches;

/// <summary>oVirt's resume behaviors, which determine what happens to a guest that is paused on a storage error.</summary>
static class ResumeBehaviors
{
    public static readonly ImmutableArray<string> Names = ["auto_resume", "leave_paused", "kill"];

    public static string Name(ResumeBehavior behavior) => Names[(int)behavior];

    /// <summary>Builds the request that watches a guest with this policy.</summary>
    public static WatchGuestRequest Request(string qmp, string name, PausePolicy policy) =>
        new(qmp, name, Name(policy.Behavior), policy.Behavior is ResumeBehavior.Kill ? policy.KillAfter.TotalSeconds : null);

    /// <param name="before">The current policy of a guest that is already watched. Values that the request omits are kept.</param>
    /// <exception cref="Refusal">The resume behavior or the kill timeout is invalid.</exception>
    public static PausePolicy Policy(WatchGuestRequest request, PausePolicy? before)
    {
        var policy = before ?? PausePolicy.Default;
        if (request.ResumeBehavior is { } name)
        {
            policy = Names.IndexOf(name) is >= 0 and var behavior
                ? policy with { Behavior = (ResumeBehavior)behavior }
                : throw Refusal.Invalid($"'{name}' is not a resume behavior: specify one of {string.Join(", ", Names)}.");
        }
        if (request.KillAfterSeconds is not { } seconds)
        {
            return policy;
        }
        if (policy.Behavior is not ResumeBehavior.Kill)
        {
            throw Refusal.Invalid("a kill timeout applies only to the resume behavior 'kill'.");
        }
        // Polling every 2 s cannot enforce a shorter timeout, and more than a day is probably a unit mistake.
        return seconds is >= 10 and <= 86_400
            ? policy with { KillAfter = TimeSpan.FromSeconds(seconds) }
            : throw Refusal.Invalid($"the kill timeout must be 10 to 86400 seconds, not {seconds}.");
    }
}
