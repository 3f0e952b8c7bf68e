using System.CommandLine;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Setup;

/// <summary><c>spm domain attach</c>.</summary>
static class AttachVerb
{
    public static Command Create()
    {
        var name = new Argument<string>("name") { Description = "for commands and disk paths; use the same name on every host" };
        var lun = new Option<string>("--lun", "--domain") { Description = "the domain: " + CommonOptions.Place };
        var create = new Option<bool>("--create")
        {
            Description = "create the domain first, as 'spm init' does, with the timeouts of the home domain",
        };
        var kind = new Option<string>("--kind") { Description = "with --create; file for a directory and block for a LUN by default" }
            .AcceptOnlyFromAmong([.. StorageKinds.All.Select(one => one.Name)]);
        var devices = CommonOptions.Devices("the domain's other LUNs; with --create and a local kind, its disk");
        var config = new Option<string>("--config") { Description = "take over this settings file of a stopped node, with its state" };
        var port = new Option<int?>("--port") { Description = "give the node a port of its own, instead of sharing the gateway's" };
        var watchdog = new Option<string>("--watchdog") { Description = "as for 'spm node'; by default, the host's watchdog is shared" };
        var (yes, json) = (new Option<bool>("--yes") { Description = "do not prompt for confirmation" }, CommonOptions.Json());
        var sectorSize = CommonOptions.SectorSize();
        var command = new Command("attach", "Add another domain to this host. Shows the plan and prompts for confirmation.")
            { name, lun, create, kind, devices, config, port, watchdog, sectorSize, yes, json };
        command.SetAction(async parsed =>
        {
            using var alone = HostServices.Lock();
            var plan = await AttachPlan.CreateAsync(new AttachChoice(
                DomainSet.Normalize(parsed.GetValue(name)!), parsed.GetValue(lun), parsed.GetValue(sectorSize), parsed.GetValue(devices)!,
                parsed.GetValue(create), parsed.GetValue(kind), parsed.GetValue(config), parsed.GetValue(port), parsed.GetValue(watchdog)));
            var asJson = parsed.GetValue(json);
            if (!asJson)
            {
                Output.WriteTable(["", ""], plan.Rows);
            }
            if (plan.Doubles is not [])
            {
                var names = plan.Doubles.Select(one => one.Guest is null ? $"disk '{one.Alias ?? one.Volume}'" : $"guest {one.Guest}");
                await Console.Error.WriteLineAsync(PlainText.Line($"spm: warning: an attached domain also has {string.Join(", ", names)}. "
                    + "The affected libvirt guests will not start until you remove the outdated disks and guests."));
            }
            var done = parsed.GetValue(yes) || !asJson && Output.Confirm();
            var steps = done ? await plan.RunAsync() : [];
            Output.Print(asJson, new { Done = done, Config = plan.File, Steps = steps, plan.Next }, !done
                ? "Nothing was done. Use --yes to proceed."
                : string.Join('\n', ["The domain is attached.", .. steps, plan.Next is { } next ? $"On every other host: {next}" : ""])
                    .TrimEnd());
        });
        return command.In(DomainScope.None);
    }
}
