using System.CommandLine;
using System.Globalization;
using OvirtSpm.Formats.Domain;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm domain set</c>, and the table rows that show a pool's space and policies.</summary>
static class SpaceVerb
{
    public static Command Create()
    {
        var (lun, url, sectorSize, json, wait) = (CommonOptions.Lun(), CommonOptions.Url(), CommonOptions.SectorSize(), CommonOptions.Json(), CommonOptions.Wait());
        var overcommit = new Option<string>("--overcommit")
        {
            Description = "limit on the combined maximum size of all volumes, as a percentage of the pool, e.g. 300%; 'none' for no limit",
        };
        var reserve = new Option<string>("--reserve")
        {
            Description = "space reserved for running guests: a percentage of the pool such as 5%, or a size such as 20G; if both are set, "
                + "one after the other, the larger applies; 0 for none",
        };
        var warn = new Option<string>("--warn") { Description = "warn when more than this percentage of the pool is allocated, e.g. 85%" };
        var takeover = CommonOptions.Takeover();
        var state = new Option<string>("--state") { Description = "active, or closed to new disks, imports and incoming moves" };
        var discard = new Option<string>("--discard") { Description = "on or off: discard the space that deletions and merges free" };
        var subclusters = new Option<string>("--subclusters")
        {
            Description = "on or off: give new overlays subclusters, so that a guest's first small writes copy less",
        };
        var largest = new Option<string>("--max-disk-size") { Description = "largest virtual size of a disk: 8T (default) to 64T" };
        var io = new Option<int?>("--io-timeout") { Description = "I/O timeout in seconds; with --domain, while no node runs" };
        var watchdog = new Option<int?>("--watchdog-timeout")
        {
            Description = "watchdog timeout in seconds; with --domain, while no node runs",
        };
        var command = new Command("set", "Set the pool's state, its policies for space and takeover, or its timeouts.")
        {
            lun, url, sectorSize, json, wait, overcommit, reserve, warn, takeover, state, discard, largest, subclusters, io, watchdog,
        };
        command.SetAction(async (parsed, stop) =>
        {
            var target = CommonOptions.Target(parsed, lun, url);
            var request = Read(parsed.GetValue(overcommit), parsed.GetValue(reserve), parsed.GetValue(warn)) with
            {
                Takeover = parsed.GetValue(takeover),
                State = parsed.GetValue(state)?.Trim().ToLowerInvariant(),
                Discard = Switch(parsed, discard),
                Subclusters = Switch(parsed, subclusters),
                MaxDiskBytes = parsed.GetValue(largest) is { } size ? Sizes.Parse(size) : null,
            };
            if (parsed.GetValue(io) is not null || parsed.GetValue(watchdog) is not null)
            {
                var place = StorageKinds.Find(new DomainAddress(OnlyOffline(target.Lun, request), parsed.GetValue(sectorSize)));
                await place.SetTimeoutsAsync(parsed.GetValue(io), parsed.GetValue(watchdog), parsed.GetValue(wait), stop);
                await using var reader = place.OpenReader();
                DomainVerbs.Print(parsed.GetValue(json), await reader.AskAsync(new GetDomainRequest(), null, stop));
                await Console.Error.WriteLineAsync("spm: start the nodes, and run 'spm doctor' on each host: its watchdog and multipath "
                    + "settings must suit the new timeouts.");
                return;
            }
            await using var pool = StorageKinds.OpenPool(parsed, target, sectorSize, wait);
            var space = await pool.AskAsync(request);
            if (parsed.GetValue(json))
            {
                Output.WriteJson(space);
            }
            else
            {
                Output.WriteTable(["", ""], Rows(space));
            }
        });
        return command.ReportsChangeOf(ReadSettingsAsync)
            .In(parsed => (parsed.GetValue(io) ?? parsed.GetValue(watchdog)) is null ? DomainScope.Home : DomainScope.Storage);
    }

    static async Task<object?> ReadSettingsAsync(ParseResult parsed, IStoragePool pool)
    {
        var domain = await pool.AskAsync(new GetDomainRequest());
        var space = domain.Space;
        return new
        {
            domain.IoTimeoutSeconds, domain.WatchdogTimeoutSeconds, space.OvercommitPercent, space.ReserveBytes, space.WarnPercent,
            space.Takeover, space.State, space.Discard, space.MaxDiskBytes, space.Subclusters,
        }.ToString();
    }

    static bool? Switch(ParseResult parsed, Option<string> option) => parsed.GetValue(option)?.Trim().ToLowerInvariant() switch
    {
        null => null,
        "on" => true,
        "off" => false,
        var other => throw Refusal.Invalid($"'{other}' is not a value of {option.Name}; use on or off."),
    };

    static string OnlyOffline(string? domain, SpaceRequest policies) =>
        policies != new SpaceRequest() ? throw Refusal.Invalid("nothing was changed: set timeouts and policies in separate commands.")
        : domain ?? throw Refusal.Invalid("timeouts can be changed only while no node runs. Stop all nodes, and use --domain.");

    public static SpaceRequest Read(string? overcommit, string? reserve, string? warn)
    {
        var request = new SpaceRequest(overcommit switch { null => null, "none" => 0, _ => Percent(overcommit) }, WarnPercent: warn is null ? null : Percent(warn));
        return reserve switch
        {
            null => request,
            "0" or "none" => request with { ReservePercent = 0, ReserveMib = 0 },
            _ when reserve.EndsWith('%') => request with { ReservePercent = Percent(reserve) },
            _ => request with { ReserveMib = (Sizes.Parse(reserve) + (1 << 20) - 1) >> 20 },
        };
    }

    public static IEnumerable<string[]> Rows(SpaceReply space) =>
    [
        ["space", $"{SizeText.Format(space.FreeBytes)} free of {SizeText.Format(space.SizeBytes)}"
            + (space.UnseenBytes > 0 ? $", {SizeText.Format(space.UnseenBytes)} more on devices that are not visible on this host" : "")
            + Level(space.Level)],
        ["provisioned", $"{SizeText.Format(space.PromisedBytes)} if every volume grows to its maximum: "
            + $"{Share(space.PromisedBytes, space.SizeBytes)} of the pool"
            + (space.PromiseLimitBytes is { } limit ? $"; over-commit {space.OvercommitPercent} % allows {SizeText.Format(limit)}" : ", no limit")],
        ["reserve", space.ReserveBytes == 0 ? "none"
            : $"the last {SizeText.Format(space.ReserveBytes)} are reserved for running guests; 'spm volume extend' can use half of that"],
        .. space.State == "closed" ? (string[][])[["state", "closed: accepts no new disks"]] : [],
        .. space.Discard == true ? (string[][])[["discard", "on: freed space is returned to the array"]] : [],
        .. space.Subclusters == true ? (string[][])[["subclusters", "on for new overlays"]] : [],
        .. space.MaxDiskBytes is long largest and > DomainLimits.DefaultDiskLimitBytes
            ? (string[][])[["largest disk", SizeText.Format(largest)]] : [],
        .. space.Takeover is { } mode ? (string[][])[["takeover", $"{mode}: a silent SPM is deposed within seconds"]] : [],
        .. Rate(space),
    ];

    static string[][] Rate(SpaceReply space)
    {
        if (space is not ({ SecondsToFull: not null, BytesPerSecond: not null } or { BytesPerSecond: > 0 }))
        {
            return [];
        }
        var forecast = space.SecondsToFull is { } seconds ? $": full in about {TimeSpan.FromSeconds(seconds).TotalHours:0.#} h" : "";
        return [["rate", $"{SizeText.Format((long)space.BytesPerSecond.Value)}/s over the last few minutes{forecast}"]];
    }

    /// <param name="level">The space level as the API reports it.</param>
    static string Level(string? level) => level switch
    {
        null or "ample" => "",
        "low" => ": low",
        "soon" => ": full soon",
        "reserve" => ": only the reserve is left",
        _ => $": {level}",
    };

    static string Share(long part, long whole) => whole == 0 ? "–" : $"{part * 100.0 / whole:0} %";

    static int Percent(string text) =>
        int.TryParse(text.TrimEnd('%').TrimEnd(), NumberStyles.None, CultureInfo.InvariantCulture, out var percent)
            ? percent
            : throw Refusal.Invalid($"'{text}' is not a percentage such as 85%.");
}
