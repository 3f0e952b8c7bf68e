using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.SpmNode.GuestCommands;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>attach</c> and <c>detach</c> of <c>spm volume</c> and <c>spm guest</c>.</summary>
static class AttachmentVerbs
{
    static readonly Argument<string> disk =
        new("disk") { Description = "alias, UUID or unique UUID prefix of the volume, or its image's UUID" };
    static readonly Option<string> url = CommonOptions.Url();
    static readonly Option<string> on = CommonOptions.On();
    static readonly Option<bool> json = CommonOptions.Json();
    static readonly Option<bool> readOnly = new("--read-only") { Description = "give the guest read-only access to the disk" };

    public static Command Attach()
    {
        var incoming = new Option<bool>("--incoming")
        {
            Description = "the disk's guest is about to migrate here; the disk follows it without another command",
        };
        var qmp = new Option<string>("--qmp") { Description = "full path of the guest's QMP socket, which the node polls" };
        var command = new Command("attach", "Make a disk usable on the node's host for a VM manager, and print its URI. "
            + "A thin disk is served as a qcow2 image. An idle attachment on another host gives way.")
            { disk, readOnly, incoming, qmp, on, url, json };
        command.SetAction(async parsed =>
        {
            await using var node = await NodeAt(parsed);
            if (CommandContext.HasHook && !parsed.GetValue(readOnly))
            {
                await CommandContext.CheckGuestsAsync(node.Address, parsed.GetValue(disk)!);
            }
            var attached = await node.AttachAsync(parsed.GetValue(disk)!, new AttachRequest(
                ReadOnly: parsed.GetValue(readOnly), Incoming: parsed.GetValue(incoming), Qmp: parsed.GetValue(qmp)));
            Output.Print(parsed.GetValue(json), attached, attached.Uri);
        });
        return command.ReportsChangeOf(ReadAttachmentAsync).In(DomainScope.OfSource(disk, parsed => parsed.GetValue(readOnly)));
    }

    public static Command Detach()
    {
        var command = new Command("detach", "Detach a disk from the node's host. It succeeds if the disk is not attached there.")
        { disk, on, url, json };
        command.SetAction(async parsed =>
        {
            await using var node = await NodeAt(parsed);
            var detached = await node.DetachAsync(parsed.GetValue(disk)!);
            Output.Print(parsed.GetValue(json), detached, $"volume {detached.Volume} is detached");
        });
        return command.ReportsChangeOf(ReadAttachmentAsync).In(DomainScope.OfSource(disk));
    }

    public static Command Plug()
    {
        var domain = new Argument<string>("guest") { Description = "name or UUID of the libvirt domain" };
        var cdrom = new Option<bool>("--cdrom")
        {
            Description = "insert the disk into a CD-ROM drive, preferably an empty one; a drive is added if there is none",
        };
        var bus = new Option<string>("--bus") { Description = "the drive's bus; virtio for a new disk by default" }
            .AcceptOnlyFromAmong([.. PlugDiskRequest.Buses]);
        var target = new Option<string>("--target")
        {
            Description = "the drive, such as sda: a CD-ROM drive whose medium is exchanged, or the name of a new drive",
        };
        var command = new Command("attach", "Add a disk to a libvirt domain, running or not, or correct its disk element.")
        { domain, disk, cdrom, bus, target, readOnly, on, url, json };
        command.SetAction(async parsed =>
        {
            await using var node = await NodeAt(parsed);
            var plugged = await node.PlugAsync(new PlugDiskRequest(
                parsed.GetValue(domain)!, parsed.GetValue(disk)!, parsed.GetValue(cdrom), parsed.GetValue(readOnly), parsed.GetValue(bus))
            {
                Target = parsed.GetValue(target),
            });
            DefinitionVerbs.Warn(plugged.Warnings);
            Output.Print(parsed.GetValue(json), plugged, PlainText.Line(
                $"'{parsed.GetValue(disk)}' is {plugged.Target} of domain '{plugged.Domain}'{Where(plugged)}"
                + (plugged.Live ? "" : " from its next start")));
        });
        return command.In(DomainScope.OfSource(disk, parsed => parsed.GetValue(readOnly) || parsed.GetValue(cdrom)));
    }

    public static Command Unplug()
    {
        var domain = new Argument<string>("guest") { Description = "name or UUID of the libvirt domain" };
        var command = new Command("detach", "Remove a disk from a libvirt domain, running or not. The disk stays in the pool.")
        { domain, disk, on, url, json };
        command.SetAction(async parsed =>
        {
            await using var node = await NodeAt(parsed);
            var request = new UnplugDiskRequest(parsed.GetValue(domain)!, parsed.GetValue(disk)!);
            var removed = DomainRoute.Current is { IsFallback: true }
                ? await TargetRemoval.RunAsync(CommandContext.Create(), request, parsed.GetValue(on)) : await node.UnplugAsync(request);
            Output.Print(parsed.GetValue(json), removed,
                PlainText.Line($"removed {removed.Target} from domain '{removed.Domain}'{Where(removed)}"));
        });
        return command.In(DomainScope.Of(disk));
    }

    /// <summary>Prints a disk's permanent path for libvirt or virt-install (<c>spm volume info --print</c>).</summary>
    public static async Task PrintPathAsync(IStoragePool pool, string volume, string form, bool asJson)
    {
        var found = await (pool as NodeClient
            ?? throw Refusal.Invalid($"--print {form} needs the node of the guest's host: omit --domain."))
            .AttachmentAsync(volume);
        if (found.LibvirtType == "network")
        {
            throw Refusal.Unsupported("this node serves disks over NBD, so they have no path ('spm status' shows why). Create the domain "
                + $"with 'virt-install --disk none', and add the disk with 'spm guest attach GUEST {Shell.Word(volume)}'.");
        }
        Output.Print(asJson, found, form == "libvirt-path" ? found.Path
            : $"{found.Path},type={found.LibvirtType},driver.type={found.Format},cache=none,discard=unmap,error_policy=stop");
    }

    static async Task<object?> ReadAttachmentAsync(ParseResult parsed, IStoragePool pool) =>
        pool is NodeClient node ? (await node.AttachmentAsync(parsed.GetValue(disk)!)).State : null;

    static string Where(PlugDiskReply change) => change.Host is { } host ? $" on '{host}'" : "";

    static Task<NodeClient> NodeAt(ParseResult parsed) => CommonOptions.NodeAt(parsed, url).OnAsync(parsed.GetValue(on));
}
