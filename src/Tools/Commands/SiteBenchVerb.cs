using System.CommandLine;
using OvirtSpm.Tools.Bench;

namespace OvirtSpm.Tools.Commands;

/// <summary><c>spm bench site</c>.</summary>
static class SiteBenchVerb
{
    public static Command Create()
    {
        var guests = BenchVerbs.Number("--guests", "number of registered guests, each with one disk", 600);
        var segments = BenchVerbs.Number("--segments", "number of segments in further, fragmented disks", 30000);
        var latency = BenchVerbs.Number("--latency", "milliseconds that each storage request takes", 2);
        var seconds = BenchVerbs.Number("--seconds", "duration of the count of an idle host's requests", 30);
        var json = CommonOptions.Json();
        var command = new Command("site", "Measure three nodes in an old pool on storage with latency, compared with lvextend.")
            { guests, segments, latency, seconds, json };
        command.SetAction(async (parsed, stop) =>
        {
            if (parsed.GetValue(guests) is < 4 or > 800 || parsed.GetValue(segments) is < 0 or > 40000
                || parsed.GetValue(latency) is < 0 or > 50 || parsed.GetValue(seconds) is < 1 or > 3600)
            {
                throw Refusal.Invalid("specify 4 to 800 guests, 0 to 40000 segments, a latency of 0 to 50 ms, and 1 to 3600 seconds.");
            }
            var plan = new SitePlan(parsed.GetValue(guests), parsed.GetValue(segments), TimeSpan.FromMilliseconds(parsed.GetValue(latency)),
                TimeSpan.FromSeconds(parsed.GetValue(seconds)));
            var asJson = parsed.GetValue(json);
            var figures = await SiteBench.RunAsync(plan, asJson ? _ => { } : Console.Error.WriteLine, stop);
            BenchVerbs.Print(figures, asJson, ["POOL", "MEASUREMENT", "RESULT"],
                figure => [figure.Pool, figure.What, $"{figure.Value} {figure.Unit}"]);
        });
        return command;
    }
}
