using System.CommandLine;
using OvirtSpm.Tools.Bench;

namespace OvirtSpm.Tools.Commands;

/// <summary><c>spm bench …</c>: benchmarks on this machine. Any tool used for comparison is measured in the same run.</summary>
static class BenchVerbs
{
    public static Command Create() => new("bench",
        "Benchmark commands, disks, extends, failover, images, leases, snapshots, transfers, messages, large pools and a whole site")
    {
        CommandsBenchVerb.Create(), DiskBenchVerb.Create(), Extend(), FailoverBenchVerb.Create(), ImageBenchVerb.Create(),
        LeaseBenchVerb.Create(), Live(), MessagesBenchVerb.Create(), PoolBenchVerb.Create(), SiteBenchVerb.Create(),
        TransferBenchVerb.Create(),
    };

    public static Option<int> Number(string name, string description, int usual) =>
        new(name) { Description = description, DefaultValueFactory = _ => usual };

    static Command Live()
    {
        var json = CommonOptions.Json();
        var command = new Command("live", "Measure snapshots and merges while QEMU writes, compared with qemu-img commit and a plain copy.")
            { json };
        command.SetAction(async (parsed, stop) =>
        {
            Print(await LiveBench.RunAsync(Console.Error.WriteLine, stop), parsed.GetValue(json), ["MEASUREMENT", "MEDIAN", "WORST"],
                one => [one.What, $"{one.Median} {one.Unit}", $"{one.Worst} {one.Unit}"]);
        });
        return command;
    }

    static Command Extend()
    {
        var lvs = new Option<int>("--lvs")
        {
            Description = "number of logical volumes in the volume group",
            DefaultValueFactory = _ => 1000,
        };
        var requests = new Option<int>("--requests")
        {
            Description = "number of extends that 64 concurrent clients request",
            DefaultValueFactory = _ => 2000,
        };
        var single = new Option<int>("--single")
        {
            Description = "number of sequential extends to request first",
            DefaultValueFactory = _ => 300,
        };
        var guest = new Option<bool>("--guest")
        {
            Description = "instead, measure extends triggered by the write thresholds of real QEMU guests",
        };
        var json = CommonOptions.Json();
        var command = new Command("extend", "Measure the throughput and latency of durable extends.")
            { lvs, requests, single, guest, json };
        command.SetAction(async (parsed, stop) =>
        {
            var asJson = parsed.GetValue(json);
            void Progress(string line) => Console.Error.WriteLine(line);
            if (parsed.GetValue(guest))
            {
                Print(await GuestExtendBench.RunAsync(300, asJson ? _ => { } : Progress, stop), asJson);
                return 0;
            }
            var (volumes, count, singles) = (parsed.GetValue(lvs), parsed.GetValue(requests), parsed.GetValue(single));
            if (volumes is < 1 or > 20000 || count is < 1 or > 100000 || singles is < 1 or > 100000)
            {
                throw Refusal.Invalid("specify 1 to 20000 logical volumes (--lvs) and 1 to 100000 requests (--requests, --single).");
            }
            var directory = Directory.CreateTempSubdirectory("spm-bench-").FullName;
            try
            {
                Print(await ExtendBench.RunAsync(volumes, count, singles, directory, asJson ? _ => { } : Progress), asJson);
                return 0;
            }
            finally
            {
                Directory.Delete(directory, recursive: true);
            }
        });
        return command;
    }

    public static void Print<T>(IReadOnlyList<T> results, bool asJson, string[] heads, Func<T, string[]> row)
    {
        if (asJson)
        {
            Output.WriteJson(results);
            return;
        }
        Output.WriteTable(heads, results.Select(row));
    }

    public static void Print<T>(T result, bool asJson)
    {
        if (asJson)
        {
            Output.WriteJson(result);
            return;
        }
        foreach (var property in typeof(T).GetProperties())
        {
            Console.Out.WriteLine($"{property.Name,-26} {property.GetValue(result)}");
        }
    }
}
