using System.CommandLine;
using OvirtSpm.Tools.Bench;

namespace OvirtSpm.Tools.Commands;

/// <summary><c>spm bench failover</c>.</summary>
static class FailoverBenchVerb
{
    public static Command Create()
    {
        var rounds = new Option<int>("--rounds")
        {
            Description = "failures of each kind; a round takes about four minutes", DefaultValueFactory = _ => 1,
        };
        var json = CommonOptions.Json();
        var command = new Command("failover", "Measure the time without extends after a failure of the SPM, in both takeover modes.")
            { rounds, json };
        command.SetAction(async (parsed, stop) =>
        {
            var (count, asJson) = (parsed.GetValue(rounds), parsed.GetValue(json));
            if (count is < 1 or > 100)
            {
                throw Refusal.Invalid("specify 1 to 100 rounds.");
            }
            BenchVerbs.Print(
                await FailoverBench.RunAsync(count, asJson ? _ => { } : Console.Error.WriteLine, stop), asJson,
                ["TAKEOVER", "", "MEDIAN", "WORST", "SAMPLES"],
                one => [one.Takeover, one.What, $"{one.Median} {one.Unit}", $"{one.Worst} {one.Unit}", $"{one.Samples}"]);
            return 0;
        });
        return command;
    }
}
