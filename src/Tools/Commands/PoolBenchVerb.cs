using System.CommandLine;
using OvirtSpm.Tools.Bench;

namespace OvirtSpm.Tools.Commands;

/// <summary><c>spm bench pool</c>.</summary>
static class PoolBenchVerb
{
    public static Command Create()
    {
        var volumes = new Option<int>("--volumes")
        {
            Description = "maximum number of volumes in a directory",
            DefaultValueFactory = _ => 10000,
        };
        var hosts = new Option<int>("--hosts") { Description = "number of hosts on a LUN", DefaultValueFactory = _ => 239 };
        var domains = new Option<int>("--domains") { Description = "number of domains on one host", DefaultValueFactory = _ => 12 };
        var json = CommonOptions.Json();
        var command = new Command("pool", "Measure commands and an idle node in pools with many volumes, hosts and domains.")
            { volumes, hosts, domains, json };
        command.SetAction(async (parsed, stop) =>
        {
            if (parsed.GetValue(volumes) is < 0 or > 50000 || parsed.GetValue(hosts) is < 0 or 1 or > 239
                || parsed.GetValue(domains) is < 0 or > 32)
            {
                throw Refusal.Invalid("specify 1 to 50000 volumes, 2 to 239 hosts and 1 to 32 domains; 0 skips that part.");
            }
            var asJson = parsed.GetValue(json);
            var figures = await PoolBench.RunAsync(parsed.GetValue(volumes), parsed.GetValue(hosts), parsed.GetValue(domains),
                asJson ? _ => { } : Console.Error.WriteLine, stop);
            BenchVerbs.Print(figures, asJson, ["POOL", "MEASUREMENT",
                "RESULT"], figure => [figure.Pool, figure.What, $"{figure.Value} {figure.Unit}"]);
        });
        return command;
    }
}
