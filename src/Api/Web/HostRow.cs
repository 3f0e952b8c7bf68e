namespace OvirtSpm.Api.Web;

/// <param name="Since">Whole seconds since its lease was seen to be renewed; null while that is as it should be.</param>
/// <param name="Margin">Whole seconds in which it may act if it never renewed again; null when it did not answer.</param>
/// <param name="Lasts">What the margin is right after a renewal: 8 T.</param>
/// <param name="Silence">Why it did not answer.</param>
sealed record HostRow(
    string Name, string State, string Role, string Kind, string? Url, string? Build, int? Preference, bool? Maintenance, double? Since, double? Margin, double Lasts, bool? Reached,
    string? Doing, string? Silence)
{
    /// <summary>R19: a lease lasts 8 T, and is renewed every 2 T + 0.5 s.</summary>
    const int LeaseTimeouts = 8, LateTimeouts = 3;

    /// <param name="own">Of the node that serves the page: timeouts are the pool's.</param>
    public static HostRow Of(HostReply host, HostAnswer? answer, StatusReply own)
    {
        var status = answer?.Look?.Status;
        return new HostRow(
            host.Name, host.State, host.Role, host.Kind, host.Url, host.Build, host.Preference > 0 ? host.Preference : null, host.Maintenance ? true : null,
            host.State == "live" ? Late(host.SinceSeconds, own) : Whole(host.SinceSeconds), Whole(status?.LeaseMarginSeconds), LeaseTimeouts * own.IoTimeoutSeconds,
            answer?.Look is not null ? true : host.Reached, status?.Role, answer?.Silence);
    }

    /// <returns>Null as long as the next renewal is not late.</returns>
    public static double? Late(double? silentSeconds, StatusReply own) => silentSeconds > LateTimeouts * own.IoTimeoutSeconds ? Whole(silentSeconds) : null;

    static double? Whole(double? seconds) => seconds is { } exact ? Math.Floor(exact) : null;
}
