using System.CommandLine;
using OvirtSpm.Formats.Sizes;
using OvirtSpm.Tools.Bench;

namespace OvirtSpm.Tools.Commands;

/// <summary><c>spm bench transfer</c>.</summary>
static class TransferBenchVerb
{
    public static Command Create()
    {
        var size = new Option<string>("--size") { Description = "amount of data on the dense disk", DefaultValueFactory = _ => "1G" };
        var disks = Choice("--disks", "the disks to measure; all by default", TransferBench.Disks);
        var operations = Choice("--operations", "the operations to measure; all by default", TransferBench.Operations);
        var rounds = new Option<int>("--rounds") { Description = "number of rounds; the median is reported", DefaultValueFactory = _ => 4 };
        var json = CommonOptions.Json();
        var command = new Command("transfer", "Measure the commands that copy disks, compared with qemu-img convert, in TMPDIR.")
            { size, disks, operations, rounds, json };
        command.SetAction(async (parsed, stop) =>
        {
            var (bytes, asJson) = (Sizes.Parse(parsed.GetValue(size)!), parsed.GetValue(json));
            if (bytes is < 1 << 20 or > 1L << 40)
            {
                throw Refusal.Invalid("specify a --size from 1M to 1T.");
            }
            if (parsed.GetValue(rounds) is < 1 or > 99)
            {
                throw Refusal.Invalid("specify 1 to 99 rounds.");
            }
            var results = await TransferBench.RunAsync(
                CowSizes.RoundUp(bytes, 1 << 20), parsed.GetValue(disks) is [_, ..] some ? some : TransferBench.Disks,
                parsed.GetValue(operations) is [_, ..] chosen ? chosen : TransferBench.Operations, parsed.GetValue(rounds),
                asJson ? _ => { } : Console.Error.WriteLine, stop);
            string[] columns =
                ["DISK", "DATA", "OPERATION", "TIME", "RATIO", "CPU", "CPU RATIO", "READ", "WRITTEN", "FLUSHES", "PEER", "RATE", "STORAGE"];
            BenchVerbs.Print(results, asJson, columns, one =>
            [
                one.Disk, $"{one.DataBytes >> 20} MiB", one.Operation, $"{one.Cost.Seconds:0.00} s", $"{one.Ratio:0.00}",
                $"{one.Cost.CpuSeconds:0.00} s", $"{one.CpuRatio:0.00}", $"{one.Cost.ReadBytes >> 20} MiB",
                $"{one.Cost.WrittenBytes >> 20} MiB", one.Cost.Flushes?.ToString() ?? "–", $"{one.PeerSeconds:0.00 s}",
                one.Cost.Seconds > 0 ? $"{(one.DataBytes >> 20) / one.Cost.Seconds:0} MiB/s" : "–",
                $"{one.StorageBytesPerSecond >> 20} MiB/s",
            ]);
        });
        return command;
    }

    static Option<string[]> Choice(string name, string description, string[] values) =>
        new Option<string[]>(name) { Description = description, AllowMultipleArgumentsPerToken = true }.AcceptOnlyFromAmong(values);
}
