using System.Globalization;
using System.Text.RegularExpressions;

namespace OvirtSpm.Api.Health;

/// <summary>Recovers the fields that the warnings of earlier releases lack. No other part of the verdict reads a warning's text.</summary>
/// <remarks>Version 1.3.0 sends no volumes and no cause, and those before it no code either. Their wording can no longer change.</remarks>
static partial class EarlierWarnings
{
    /// <summary>The first phrase that a warning contains gives its code. A guest's warning may quote any of the later ones.</summary>
    static readonly (string Phrase, string Code)[] codes =
    [
        ("' is paused ", ProblemCode.GuestPaused),
        (" space but cannot be extended: ", ProblemCode.ExtendRefused),
        ("' is not being watched: ", ProblemCode.Guest),
        ("no watchdog: ", ProblemCode.Watchdog),
        (" is not armed although this host is SPM", ProblemCode.Watchdog),
        ("this host is the interim SPM ", ProblemCode.InterimSpm),
        (" stale metadata write(s) ", ProblemCode.LateWrite),
        (" holds its host id, but this host cannot reach it ", ProblemCode.Unreachable),
        (", does not renew its lease: ", ProblemCode.NoSpm),
        (" has no usable path: ", ProblemCode.PathFailed),
        (" paths failed (", ProblemCode.PathFailed),
        ("Delete volumes or enlarge the pool", ProblemCode.Space),
    ];

    public static List<WarningReply> Convert(StatusReply status)
    {
        var warnings = status.Ranked ?? [.. status.Warnings.Select(text => new WarningReply(WarningReply.Care, text))];
        var converted = warnings.Select(warning => warning.Volumes is null ? Convert(warning) : warning);
        return [.. converted.Where(warning => warning.Code != ProblemCode.Space || !WarnsOnlyOfForecast(status))];
    }

    /// <summary>An SPM up to version 1.3.0 forecasts a full LUN even if all volumes fit at their maximum.</summary>
    public static bool HasVoidForecast(StatusReply status) =>
        status is { Kind: "block", Space: { } space } && space.PromisedBytes <= space.SizeBytes - space.UnseenBytes;

    static bool WarnsOnlyOfForecast(StatusReply status) =>
        status.Space is { Level: "soon" } space && HasVoidForecast(status)
        && 100.0 * (space.SizeBytes - space.FreeBytes) / space.SizeBytes < space.WarnPercent;

    static WarningReply Convert(WarningReply warning)
    {
        var text = warning.Text;
        var code = warning.Code ?? Array.Find(codes, one => text.Contains(one.Phrase, StringComparison.Ordinal)).Code;
        var converted = warning with { Code = code ?? ProblemCode.Node, Volumes = [.. VolumeNames.MentionedIn(text)] };
        if (Cause().Match(text) is { Success: true } cause)
        {
            converted = converted with { Cause = cause.Groups[1].Value };
        }
        if (warning.Code is null && Guest().Match(text) is { Success: true } guest)
        {
            converted = converted with { Guest = guest.Groups[1].Value };
        }
        if (warning.Code is null && UnreachableHost().Match(text) is { Success: true } host)
        {
            converted = converted with { HostId = int.Parse(host.Groups[1].Value, CultureInfo.InvariantCulture) };
        }
        return converted;
    }

    [GeneratedRegex("(?:cannot be extended|is out of space): (?:volume [-0-9a-f]+ was not extended: )?(.+)")]
    private static partial Regex Cause();

    [GeneratedRegex("^guest '(.+?)' is (?:paused|not being watched)")]
    private static partial Regex Guest();

    [GeneratedRegex(@"host id ([0-9]{1,4})\)? holds its host id, but")]
    private static partial Regex UnreachableHost();
}
