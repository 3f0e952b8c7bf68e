using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm disk compact</c> and <c>spm volume compact</c>.</summary>
static class CompactVerb
{
    /// <param name="inNode">The node runs the steps, which then survive the command. Otherwise they survive a restart of the node.</param>
    public static Command Create(bool inNode = false)
    {
        var disk = new Argument<string>("disk") { Description = "UUID, unique UUID prefix, or alias" };
        var (url, speed, json) = (CommonOptions.Url(), LiveOptions.Speed(), CommonOptions.Json());
        var drop = LiveOptions.Drop();
        var command = new Command("compact", "Return the space that a guest has discarded to the pool.")
            { disk, speed, drop, url, json };
        command.SetAction(async (parsed, stop) =>
        {
            var request = new CompactDiskRequest(LiveOptions.SpeedOf(parsed, speed), LiveOptions.DropOf(parsed, drop))
            {
                Disk = parsed.GetValue(disk)!,
            };
            await using var node = CommonOptions.NodeAt(parsed, url);
            await CommandContext.CheckGuestsAsync(node.Address, request.Disk);
            var done = await DiskOutput.RunAsync("compacting", parsed.GetValue(json), node, request, stop, inNode);
            var after = RunningGuest.ResultOf(done);
            Output.Print(parsed.GetValue(json), after, PlainText.Line($"compacted '{after.Alias ?? after.Volume}' from "
                + $"{SizeText.Format(done.Details?.BeforeBytes ?? 0)} to {SizeText.Format(after.AllocatedBytes)}"));
        });
        return command.In(DomainScope.Of(disk));
    }
}
