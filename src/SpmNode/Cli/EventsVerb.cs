using System.CommandLine;
using System.Globalization;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm events</c>: prints the pool's event log.</summary>
static class EventsVerb
{
    static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>With --follow, a node that does not respond within this time is reported and polled again.</summary>
    static readonly TimeSpan PollTimeout = TimeSpan.FromSeconds(10);

    public static Command Create()
    {
        var (lun, url, sectorSize, json) = (CommonOptions.Lun(), CommonOptions.Url(), CommonOptions.SectorSize(), CommonOptions.Json());
        var since = new Option<string?>("--since")
        {
            Description = "only events since this time: 30m, 2h or 3d ago, or a timestamp such as 2026-01-31T08:00Z",
        };
        var kind = new Option<string?>("--kind") { Description = $"only events of this kind: {string.Join(", ", EventKind.All)}" };
        var limit = new Option<int?>("--limit") { Description = $"show the last N events; {EventsRequest.DefaultLimit} by default" };
        var follow = new Option<bool>("--follow")
        {
            Description = "keep printing new events until interrupted; with --json, one line per event",
        };
        var command = new Command("events", "Show the pool's event log: SPM changes, takeovers and their causes, and guests that had to "
            + "wait. Works without an SPM. Writes nothing.")
        {
            since, kind, limit, follow, lun, url, sectorSize, json,
        };
        command.SetAction(async (parsed, stop) =>
        {
            var asked = new EventsRequest(Since: Since(parsed.GetValue(since)), Kind: Kind(parsed.GetValue(kind)), Limit: parsed.GetValue(limit));
            await using var pool = StorageKinds.OpenPool(parsed, CommonOptions.Target(parsed, lun, url), sectorSize);
            var events = await pool.AskAsync(asked, stop: stop);
            if (!parsed.GetValue(follow))
            {
                await PrintAsync(pool, events, parsed.GetValue(json));
                if (asked.Limit is null && events.Count >= EventsRequest.DefaultLimit)
                {
                    await Console.Error.WriteLineAsync(
                        $"spm: these are the newest {events.Count} events; --limit shows up to {EventsRequest.MaxLimit}.");
                }
                return;
            }
            await FollowAsync(pool, asked with { Limit = null }, events, parsed.GetValue(json), stop);
        });
        return command.In(parsed => parsed.GetValue(follow) ? DomainScope.Home : DomainScope.All);
    }

    static async Task FollowAsync(IStoragePool pool, EventsRequest asked, IReadOnlyList<PoolEvent> events, bool json, CancellationToken stop)
    {
        // If none of the events has a sequence number yet, follow from the highest number in the log. With no events at all, follow from 0.
        var last = events.Count > 0 && events.All(one => one.Number is null)
            ? (await pool.AskAsync(new EventsRequest(Limit: EventsRequest.MaxLimit), stop: stop)).Max(one => one.Number) ?? 0 : 0;
        string? problem = null;
        while (true)
        {
            var names = json ? VolumeNames.None : await NameLookup.ForAsync(pool, events.Select(one => one.Text));
            // Skip unnumbered events: a later poll returns them once they are recorded.
            foreach (var one in events.Where(one => one.Number is not null))
            {
                last = Math.Max(last, one.Number!.Value);
                if (json)
                {
                    Output.WriteJson(one);
                }
                else
                {
                    var row = EventRows.Of(one with { Text = names.Apply(one.Text) });
                    Console.Out.WriteLine(string.Join("  ", Array.ConvertAll(row, PlainText.Line)).TrimEnd());
                }
            }
            try
            {
                await Task.Delay(PollInterval, stop);
            }
            catch (OperationCanceledException)
            {
                return;
            }
            try
            {
                events = await pool.AskAsync(asked with { After = last }, stop: stop).WaitAsync(PollTimeout, stop);
                problem = null;
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception silent) when (silent is Refusal { Code: RefusalCode.Unavailable } or IOException or TimeoutException)
            {
                // Keep polling: the events after an outage are the most interesting ones.
                events = [];
                var why = silent is TimeoutException ? $"no response within {PollTimeout.TotalSeconds:0} s" : silent.Message;
                if (problem != why)
                {
                    await Console.Error.WriteLineAsync($"spm: {PlainText.Indented(problem = why)}");
                }
            }
        }
    }

    static async Task PrintAsync(IStoragePool pool, IReadOnlyList<PoolEvent> events, bool json)
    {
        if (json)
        {
            Output.WriteJson(events);
            return;
        }
        var names = await NameLookup.ForAsync(pool, events.Select(one => one.Text));
        Output.WriteTable(EventRows.Columns, EventRows.Of(events.Select(one => one with { Text = names.Apply(one.Text) })));
    }

    static string? Kind(string? given) => given is null || EventKind.All.Contains(given)
        ? given : throw Refusal.Invalid($"unknown event kind '{given}'. Valid kinds: {string.Join(", ", EventKind.All)}.");

    /// <exception cref="Refusal">The text is neither an age nor a timestamp.</exception>
    internal static DateTimeOffset? Since(string? given)
    {
        if (given is null)
        {
            return null;
        }
        if (TypedSpan.Parse(given) is { } ago)
        {
            return DateTimeOffset.UtcNow - ago;
        }
        return DateTimeOffset.TryParse(given, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? time : throw Refusal.Invalid(
                $"'{given}' is not a valid time: specify an age (30m, 2h, 3d) or a timestamp such as 2026-01-31T08:00Z.");
    }
}
