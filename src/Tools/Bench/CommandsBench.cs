using System.Diagnostics;
using System.Net.Http.Headers;
using System.Text.Json;
using static OvirtSpm.Tools.Bench.Timing;

namespace OvirtSpm.Tools.Bench;

/// <param name="Guests">The size of each pool.</param>
sealed record CommandsPlan(IReadOnlyList<int> Guests, TimeSpan Latency, int Rounds);

/// <summary>The medians of one command in one pool.</summary>
/// <param name="CommandMilliseconds">From the start of the command's process to its end.</param>
/// <param name="StorageRequests">Of all nodes, during the request to the API.</param>
/// <param name="NodeCpuMilliseconds">The same for their CPU time. This is a mean, because the kernel reports steps of 10 ms.</param>
sealed record CommandFigure(
    int Guests, string Command, double CommandMilliseconds, double ApiMilliseconds, double StorageRequests, double NodeCpuMilliseconds);

/// <summary>Times the everyday commands, by command line and by API, on a host that is not the SPM.</summary>
sealed class CommandsBench(CommandsPlan plan, BenchSite site, HttpClient http, CancellationToken stop)
{
    static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    readonly List<Sample> samples = [];
    int roundsBegun;

    public static async Task<List<CommandFigure>> RunAsync(CommandsPlan plan, Action<string> progress, CancellationToken stop)
    {
        List<CommandFigure> figures = [];
        foreach (var guests in plan.Guests)
        {
            using var site = await BenchSite.StartAsync(guests, segments: 0, plan.Latency, progress, stop);
            using var handler = new SocketsHttpHandler { UseProxy = false };
            using var http = new HttpClient(handler) { BaseAddress = new(site.Followers[0].Api.Address), Timeout = Limit };
            figures.AddRange(await new CommandsBench(plan, site, http, stop).MeasureAsync(progress));
        }
        return figures;
    }

    async Task<List<CommandFigure>> MeasureAsync(Action<string> progress)
    {
        // A list costs more once a disk is in use.
        await site.Followers[1].Api.AttachAsync(SitePool.SpareDisk, new AttachRequest()).WaitAsync(stop);
        // In the first round, the nodes compile their code and read every guest's record.
        progress("warming up");
        foreach (var command in NextRound())
        {
            await AskAsync(command);
        }
        await AwaitGuestFilesAsync();
        for (var round = 1; round <= plan.Rounds; round++)
        {
            progress($"round {round} of {plan.Rounds}");
            await MeasureRoundAsync();
        }
        return [.. samples.GroupBy(sample => sample.Command).Select(Summarize)];
    }

    /// <summary>A node that has read the guests soon writes a file for each. On a real host, that has happened long ago.</summary>
    async Task AwaitGuestFilesAsync()
    {
        const int Negligible = 10;
        var began = Stopwatch.GetTimestamp();
        foreach (var folder in site.Nodes.Select(node => Path.Combine(site.Run.At($"{node.HostId}"), "guests")))
        {
            while (CountFiles(folder) < site.Pool.Disks.Count - Negligible && Stopwatch.GetElapsedTime(began) < Limit)
            {
                await Task.Delay(TimeSpan.FromSeconds(0.5), stop);
            }
        }

        static int CountFiles(string folder) => Directory.Exists(folder) ? Directory.GetFiles(folder, "*.xml").Length : 0;
    }

    async Task MeasureRoundAsync()
    {
        Dictionary<string, double> typed = [];
        foreach (var command in NextRound())
        {
            typed[command.Name] = await MillisecondsAsync(() => TypeAsync(command));
        }
        foreach (var command in NextRound())
        {
            var (requests, cpu) = (CountRequests(), ReadCpuMilliseconds());
            var asked = await MillisecondsAsync(() => AskAsync(command));
            samples.Add(new(command.Name, typed[command.Name], asked, CountRequests() - requests, ReadCpuMilliseconds() - cpu));
        }
    }

    List<EverydayCommand> NextRound()
    {
        roundsBegun++;
        return EverydayCommand.Round(roundsBegun, guest: roundsBegun % site.Pool.Disks.Count);
    }

    long CountRequests() => site.Nodes.Sum(node => site.Traffic.Of(node).Requests);

    double ReadCpuMilliseconds() => site.Nodes.Sum(node => IdleBench.Cost(node).Processor.TotalMilliseconds);

    async Task TypeAsync(EverydayCommand command)
    {
        // The settings and the token of this machine's own node must not reach the command.
        Dictionary<string, string> environment = new()
        {
            ["SPM_URL"] = $"{http.BaseAddress}", ["SPM_CONFIG_DIR"] = site.Run.At("no-settings"), ["SPM_TOKEN"] = "",
        };
        var outcome = await site.Children.RunAsync(NodeProcess.CommandPath, command.Words.Split(' '), Limit, stop, environment);
        // A completion that fails prints nothing, and a health check that warns exits with 1.
        var isWarning = command.Name == "health" && outcome.ExitCode == 1;
        if (outcome.Output is "" || outcome.ExitCode != 0 && !isWarning)
        {
            throw Refusal.Unavailable($"'spm {command.Words}' failed, so no time is reported: {outcome.Message}");
        }
    }

    async Task AskAsync(EverydayCommand command)
    {
        var parts = command.Request.Split(' ');
        using var request = new HttpRequestMessage(new HttpMethod(parts[0]), parts[1]);
        if (command.Body is { } body)
        {
            request.Content = new StringContent(body, new MediaTypeHeaderValue("application/json"));
        }
        using var response = await http.SendAsync(request, stop);
        if (!response.IsSuccessStatusCode || request.Method != HttpMethod.Get && !await IsDoneAsync(response.Content))
        {
            var reply = await response.Content.ReadAsStringAsync(stop);
            throw Refusal.Unavailable($"'{command.Request}' failed, so no time is reported: {reply}");
        }
    }

    async Task<bool> IsDoneAsync(HttpContent task)
    {
        using var reply = JsonDocument.Parse(await task.ReadAsByteArrayAsync(stop));
        return reply.RootElement.GetProperty("state").ValueEquals("done");
    }

    CommandFigure Summarize(IGrouping<string, Sample> same)
    {
        double Median(Func<Sample, double> value) => Math.Round(Percentile.Of([.. same.Select(value)], 0.5)!.Value, 1);
        return new(site.Pool.Disks.Count, same.Key, Median(one => one.TypedMilliseconds), Median(one => one.AskedMilliseconds),
            Median(one => one.Requests), Math.Round(same.Average(one => one.CpuMilliseconds)));
    }

    sealed record Sample(string Command, double TypedMilliseconds, double AskedMilliseconds, long Requests, double CpuMilliseconds);
}
