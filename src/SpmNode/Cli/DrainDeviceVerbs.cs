using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm domain drain-device</c> and <c>remove-device</c>.</summary>
static class DrainDeviceVerbs
{
    /// <summary>Long enough to relocate one batch on a slow array.</summary>
    static readonly TimeSpan ReplyLimit = TimeSpan.FromMinutes(10);

    public static Command Drain()
    {
        var (device, url, json) = (Device(), CommonOptions.Url(), CommonOptions.Json());
        var cancel = new Option<bool>("--cancel") { Description = "allocate space from the LUN again; what has moved stays where it is" };
        var command = new Command("drain-device", "Move all data off a LUN to the domain's other LUNs, while guests run.")
            { device, cancel, url, json };
        command.SetAction(async (parsed, stop) =>
        {
            await using var node = CommonOptions.NodeAt(parsed, url, ReplyLimit);
            var (name, asJson) = (NameOf(parsed.GetValue(device)!), parsed.GetValue(json));
            var reply = parsed.GetValue(cancel) ? await new DeviceDrain(CommandContext.Create(asJson, stop), node, name).CancelAsync()
                : (await DiskOutput.RunAsync("draining", asJson, node, new DrainLunRequest(name), stop)).Details!.Lun!;
            Output.Print(asJson, reply, PlainText.Line(parsed.GetValue(cancel) ? $"{reply.Path} is in use again"
                : $"{reply.Path} is empty; {SizeText.Format(reply.MovedBytes)} moved. Remove it with 'spm domain remove-device'."));
        });
        return command.ReportsChangeOf(ReadDrainsAsync).In(DomainScope.Home);
    }

    static async Task<object?> ReadDrainsAsync(ParseResult parsed, IStoragePool pool) =>
        (await pool.AskAsync(new GetDomainRequest())).Devices?.Where(device => device.Draining).ToList();

    public static Command Remove()
    {
        var (device, url, json) = (Device(), CommonOptions.Url(), CommonOptions.Json());
        var command = new Command("remove-device", "Remove an empty LUN from a domain.") { device, url, json };
        command.SetAction(async (parsed, stop) =>
        {
            await using var node = CommonOptions.NodeAt(parsed, url, ReplyLimit);
            var reply = await node.AskAsync(new RemoveDeviceRequest(NameOf(parsed.GetValue(device)!)), null, stop);
            Output.Print(parsed.GetValue(json), reply, PlainText.Line(
                $"{reply.Path} removed: {SizeText.Format(reply.FreeBytes)} free"
                + (reply.IsErased ? "" : ". The SPM could not erase its label; use 'blkdiscard --force --zeroout' before you reuse it")));
        });
        return command.In(DomainScope.Home);
    }

    static Argument<string> Device() => new("device") { Description = "a LUN of the domain: its path, wwid:NAME, or its PV UUID" };

    static string NameOf(string typed) => File.Exists(typed) ? Path.GetFullPath(typed) : typed.Trim();
}
