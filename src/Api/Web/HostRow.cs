using OvirtSpm.Health;

namespace OvirtSpm.Api.Web;

/// <param name="Since">Whole seconds since the last observed lease renewal; null while renewals are on time.</param>
/// <param name="Margin">Whole seconds until the host's lease deadline; null if the host did not respond.</param>
/// <param name="Lasts">The margin immediately after a renewal: 8 T.</param>
/// <param name="Silence">The error, if the host did not respond.</param>
sealed record HostRow(
    string Name, string State, string Role, string Kind, string? Url, string? Build, int? Preference, bool? Maintenance, double? Since, double? Margin, double Lasts, bool? Reached,
    string? Doing, string? Silence, HostLoadReply? Load, bool? Fenced, VerdictReply Verdict)
{
    /// <summary>R19: a lease lasts 8 T, and is renewed every 2 T + 0.5 s.</summary>
    const int LeaseTimeouts = 8, LateTimeouts = 3;

    public static HostRow Of(HostReply host, PoolState pool, HostLoadReply? load)
    {
        var (answer, own) = (pool.AnswerOf(host), pool.Own.Status);
        var status = answer?.Report?.Status;
        var isOff = host is { Fenced: true, State: "live" or "unknown" } && status is null;
        return new HostRow(
            pool.NameOf(host), isOff ? "fail" : host.State, host.Role, host.Kind, host.ForUser().Url, host.Build,
            host.Preference > 0 ? host.Preference : null, host.Maintenance ? true : null,
            host.State == "live" ? Late(host.SinceSeconds, own) : Whole(host.SinceSeconds), Whole(status?.LeaseMarginSeconds), LeaseTimeouts * own.IoTimeoutSeconds,
            answer?.Report is not null ? true : host.Reached, status?.Role, answer?.Silence, load, host.Fenced,
            HostVerdict.Of(pool, host));
    }

    /// <returns>Null as long as the next renewal is not late.</returns>
    static double? Late(double? silentSeconds, StatusReply own) =>
        silentSeconds > LateTimeouts * own.IoTimeoutSeconds ? Whole(silentSeconds) : null;

    static double? Whole(double? seconds) => seconds is { } exact ? Math.Floor(exact) : null;
}
