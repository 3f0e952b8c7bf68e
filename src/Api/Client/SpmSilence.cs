using System.Globalization;

namespace OvirtSpm.Api.Client;

/// <summary>What a caller is told when the SPM does not answer: which host that is, since when it is silent, and when another one takes over.</summary>
/// <param name="Name">Null when its record is not known.</param>
/// <param name="Silent">Since its lease was last seen to be renewed; null when that is not known.</param>
/// <param name="Bound">The longest time from a crash to the next SPM.</param>
/// <param name="IsElsewhere">It is another machine's, and the address that it tells leads back to the machine that uses it.</param>
sealed record SpmSilence(string? Name, string Url, TimeSpan? Silent, TimeSpan? Bound, bool IsElsewhere)
{
    /// <param name="status">What another node says of the pool; null when it does not answer either.</param>
    /// <param name="url">Where the SPM was asked.</param>
    public static SpmSilence Of(StatusReply? status, string url)
    {
        var known = status?.LeaderUrl?.TrimEnd('/') == url.TrimEnd('/') ? status : null;
        return new SpmSilence(
            known?.LeaderName, url, known?.LeaderSilentSeconds is { } silent ? TimeSpan.FromSeconds(silent) : null,
            status is { FailoverBoundSeconds: > 0 } ? TimeSpan.FromSeconds(status.FailoverBoundSeconds) : null, known?.LeaderOutOfReach ?? false);
    }

    /// <param name="why">What came instead of an answer.</param>
    public string Describe(string why)
    {
        var said = $"the SPM{(Name is null ? "" : $" '{Name}'")} does not answer at {Url.TrimEnd('/')} ({why.TrimEnd('.')}).";
        return IsElsewhere
            ? $"{said} No other host can reach that address. {NodeAddress.Advice("its node", Url)}"
            : $"{said} {Outlook()} It is safe to retry.";
    }

    /// <summary>When there is an SPM again if this one is dead.</summary>
    public string Outlook()
    {
        var since = Silent is { } silent ? $"It renewed its lease {Seconds(silent)} ago; if" : "If";
        var left = Bound - (Silent ?? TimeSpan.Zero);
        return left is null ? $"{since} it is dead, another host takes over."
            : left > TimeSpan.Zero ? $"{since} it is dead, another host takes over within {Seconds(left.Value)}."
            : $"{since} it is dead, another host should have taken over by now: 'spm status' on each node shows why it has not.";
    }

    static string Seconds(TimeSpan time) => string.Create(CultureInfo.InvariantCulture, $"{Math.Ceiling(time.TotalSeconds):0} s");
}
