using System.CommandLine;
using OvirtSpm.Tools.Bench;

namespace OvirtSpm.Tools.Commands;

/// <summary><c>spm bench messages</c>.</summary>
static class MessagesBenchVerb
{
    public static Command Create()
    {
        var requests = new Option<int>("--requests") { Description = "number of requests per transport", DefaultValueFactory = _ => 8000 };
        var idle = new Option<bool>("--idle") { Description = "instead, measure the resource usage of an idle node" };
        var seconds = new Option<int>("--seconds")
        {
            Description = "with --idle: duration of the measurement",
            DefaultValueFactory = _ => 60,
        };
        var json = CommonOptions.Json();
        var command = new Command("messages", "Measure requests between hosts: Akka compared with HTTP, with and without TLS.")
            { requests, idle, seconds, json };
        command.SetAction(async (parsed, stop) =>
        {
            var (count, duration, asJson) = (parsed.GetValue(requests), parsed.GetValue(seconds), parsed.GetValue(json));
            if (count is < 100 or > 1_000_000 || duration is < 5 or > 3600)
            {
                throw Refusal.Invalid("specify 100 to 1000000 requests (--requests) and 5 to 3600 seconds.");
            }
            void Progress(string line)
            {
                if (!asJson)
                {
                    Console.Error.WriteLine(line);
                }
            }
            if (parsed.GetValue(idle))
            {
                BenchVerbs.Print(await IdleBench.RunAsync(TimeSpan.FromSeconds(duration), Progress, stop), asJson,
                    ["", "CPU (ONE CORE)", "MEMORY"], result =>
                    [result.Way, $"{result.PercentOfCore} %", $"{result.MemoryMiB} MiB"]);
                return 0;
            }
            var directory = Directory.CreateTempSubdirectory("spm-bench-").FullName;
            try
            {
                BenchVerbs.Print(await MessagesBench.RunAsync(count, directory, Progress, stop), asJson, ["", "CONCURRENCY", "P50", "P99",
                    "REQUESTS/S"], result =>
                    [result.Way, $"{result.AtOnce}", $"{result.P50Milliseconds} ms", $"{result.P99Milliseconds} ms", $"{result.PerSecond}"]);
                return 0;
            }
            finally
            {
                Directory.Delete(directory, recursive: true);
            }
        });
        return command;
    }
}
