using System.CommandLine;
using OvirtSpm.Formats.Sizes;
using OvirtSpm.Tools.Bench;

namespace OvirtSpm.Tools.Commands;

/// <summary><c>spm bench disk</c>.</summary>
static class DiskBenchVerb
{
    public static Command Create()
    {
        var seconds = new Option<int?>("--seconds")
        {
            Description = "duration of each workload on each server (2); with --guests, of the whole run (60)",
        };
        var rounds = new Option<int>("--rounds") { Description = "number of rounds; the median is reported", DefaultValueFactory = _ => 3 };
        var guests = new Option<int?>("--guests")
        {
            Description = "instead, measure the node's lease while this many guests write at full speed",
        };
        var json = CommonOptions.Json();
        var command = new Command("disk", "Measure a guest's disk with fio, compared with the bare file, qemu-nbd and nbdkit.")
            { seconds, rounds, guests, json };
        command.SetAction(async (parsed, stop) =>
        {
            var (time, asJson) = (parsed.GetValue(seconds), parsed.GetValue(json));
            if (time is < 1 or > 86400 || parsed.GetValue(rounds) is < 1 or > 99 || parsed.GetValue(guests) is < 1 or > 256)
            {
                throw Refusal.Invalid("specify 1 to 86400 seconds, 1 to 99 rounds and 1 to 256 guests.");
            }
            Action<string> progress = asJson ? _ => { } : Console.Error.WriteLine;
            if (parsed.GetValue(guests) is { } count)
            {
                BenchVerbs.Print(await BusyNodeBench.RunAsync(count, TimeSpan.FromSeconds(time ?? 60), progress, stop), asJson);
                return;
            }
            var results = await DiskBench.RunAsync(TimeSpan.FromSeconds(time ?? 2), parsed.GetValue(rounds), progress, stop);
            BenchVerbs.Print(results, asJson, ["WORKLOAD", "QUEUE DEPTH", "SERVER", "IOPS", "P99", "CPU PER I/O", "CPU STEAL"], result =>
            [
                $"{SizeText.Format(result.BlockBytes)} {result.Pattern.Replace("rand", "random ", StringComparison.Ordinal)}", $"{result.AtOnce}", result.Server,
                $"{result.PerSecond}", $"{result.P99Milliseconds} ms", result.ProcessorMicroseconds is { } spent ? $"{spent} µs" : "–", $"{result.StolenPercent} %",
            ]);
        });
        return command;
    }
}
