using System.Globalization;

namespace OvirtSpm.Api.Client;

/// <summary>
/// Builds the error message for an unresponsive SPM: which host it is, when it last renewed its lease, and when another host will take
/// over.
/// </summary>
/// <param name="Name">The SPM's host name; null if its record is unknown.</param>
/// <param name="Silent">The time since its last observed lease renewal; null if unknown.</param>
/// <param name="Bound">The longest time from a crash to the next SPM.</param>
/// <param name="IsElsewhere">The SPM is on another machine, but advertises an address that works only locally.</param>
sealed record SpmSilence(string? Name, string Url, TimeSpan? Silent, TimeSpan? Bound, bool IsElsewhere)
{
    /// <inheritdoc cref="StatusReply.LeaderMayBeDeposed"/>
    public bool MayBeDeposed { get; init; }

    /// <inheritdoc cref="StatusReply.WhyNoSuccessor"/>
    public string? WhyNoSuccessor { get; init; }

    /// <param name="status">The status from another node; null if that does not respond either.</param>
    /// <param name="url">The address at which the SPM was contacted.</param>
    public static SpmSilence Of(StatusReply? status, string url)
    {
        static string Plain(string address) => ShownAddress.WithoutTls(address).TrimEnd('/');
        var known = status?.LeaderUrl is { } leader && Plain(leader) == Plain(url) ? status.ForUser() : null;
        return new SpmSilence(
            known?.LeaderName, known?.LeaderUrl ?? url,
            known?.LeaderSilentSeconds is { } silent ? TimeSpan.FromSeconds(silent) : null,
            status is { FailoverBoundSeconds: > 0 } ? TimeSpan.FromSeconds(status.FailoverBoundSeconds) : null,
            known?.LeaderOutOfReach ?? false)
        {
            MayBeDeposed = known?.LeaderMayBeDeposed ?? false,
            WhyNoSuccessor = known?.WhyNoSuccessor,
        };
    }

    /// <param name="why">The transport error.</param>
    public string Describe(string why)
    {
        var said = $"the SPM{(Name is null ? "" : $" '{Name}'")} does not answer at {Url.TrimEnd('/')} ({why.TrimEnd('.')}).";
        return IsElsewhere
            ? $"{said} No other host can reach that address. {NodeAddress.Advice("its node", Url)}"
            : $"{said} {Outlook()} It is safe to retry.";
    }

    /// <summary>Describes when another host will take over if the SPM is dead.</summary>
    public string Outlook()
    {
        if (WhyNoSuccessor is not null)
        {
            return $"If it is dead, no host can take over, because {WhyNoSuccessor}.";
        }
        if (MayBeDeposed)
        {
            return "If it is dead, another host takes over within seconds.";
        }
        var since = Silent is { } silent ? $"It renewed its lease {Seconds(silent)} ago; if" : "If";
        var left = Bound - (Silent ?? TimeSpan.Zero);
        return left is null ? $"{since} it is dead, another host takes over."
            : left > TimeSpan.Zero ? $"{since} it is dead, another host takes over within {Seconds(left.Value)}."
            : $"{since} it is dead, another host should have taken over by now: 'spm status' on each node shows why it has not.";
    }

    static string Seconds(TimeSpan time) => string.Create(CultureInfo.InvariantCulture, $"{Math.Ceiling(time.TotalSeconds):0} s");
}
