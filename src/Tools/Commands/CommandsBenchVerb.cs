using System.CommandLine;
using OvirtSpm.Tools.Bench;

namespace OvirtSpm.Tools.Commands;

/// <summary><c>spm bench commands</c>.</summary>
static class CommandsBenchVerb
{
    public static Command Create()
    {
        var guests = new Option<int[]>("--guests")
        {
            Description = "number of registered guests in each pool, each with one disk",
            DefaultValueFactory = _ => [5, 600],
            AllowMultipleArgumentsPerToken = true,
        };
        var latency = BenchVerbs.Number("--latency", "milliseconds that each storage request takes", 2);
        var rounds = BenchVerbs.Number("--rounds", "number of rounds; the median is reported", 5);
        var json = CommonOptions.Json();
        var command = new Command("commands", "Measure the everyday commands, by command line and API, in a small and a large pool.")
            { guests, latency, rounds, json };
        command.SetAction(async (parsed, stop) =>
        {
            var sizes = parsed.GetRequiredValue(guests);
            if (sizes.Any(size => size is < 4 or > 800) || parsed.GetValue(latency) is < 0 or > 50
                || parsed.GetValue(rounds) is < 1 or > 25)
            {
                throw Refusal.Invalid("specify 4 to 800 guests, a latency of 0 to 50 ms, and 1 to 25 rounds.");
            }
            var plan = new CommandsPlan(sizes, TimeSpan.FromMilliseconds(parsed.GetValue(latency)), parsed.GetValue(rounds));
            var asJson = parsed.GetValue(json);
            var figures = await CommandsBench.RunAsync(plan, asJson ? _ => { } : Console.Error.WriteLine, stop);
            BenchVerbs.Print(figures, asJson, ["GUESTS", "COMMAND", "COMMAND LINE", "API", "STORAGE REQUESTS", "CPU OF THE NODES"], RowOf);
        });
        return command;
    }

    static string[] RowOf(CommandFigure figure) =>
    [
        $"{figure.Guests}", figure.Command, $"{figure.CommandMilliseconds:0} ms", $"{figure.ApiMilliseconds:0} ms",
        $"{figure.StorageRequests:0}", $"{figure.NodeCpuMilliseconds:0} ms",
    ];
}
