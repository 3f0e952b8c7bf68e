using OvirtSpm.Health;

namespace OvirtSpm.Api.Web;

/// <param name="Since">Whole seconds since the last observed lease renewal; null while renewals are on time.</param>
/// <param name="Margin">Whole seconds until the host's lease deadline; null if the host did not respond.</param>
/// <param name="Lasts">The margin immediately after a renewal: 8 T.</param>
sealed record HostRow(
    string Name, VerdictReply Verdict, string? Url, string? Build, int? Preference, bool? Maintenance, double? Since, double? Margin,
    double Lasts, HostLoadReply? Load, bool? Fenced)
{
    /// <summary>R19: a lease lasts 8 T, and is renewed every 2 T + 0.5 s.</summary>
    const int LeaseTimeouts = 8, LateTimeouts = 3;

    public static HostRow Of(HostReply host, PoolState pool, HostLoadReply? load)
    {
        var (status, timeout) = (pool.AnswerOf(host)?.Report?.Status, pool.Own.Status.IoTimeoutSeconds);
        return new HostRow(
            pool.NameOf(host), HostVerdict.Of(pool, host), host.ForUser().Url, host.Build, host.Preference > 0 ? host.Preference : null,
            host.Maintenance ? true : null, host.SinceSeconds > LateTimeouts * timeout ? Whole(host.SinceSeconds) : null,
            Whole(status?.LeaseMarginSeconds), LeaseTimeouts * timeout, status is null ? null : load, host.Fenced);
    }

    static double? Whole(double? seconds) => seconds is { } exact ? Math.Floor(exact) : null;
}
