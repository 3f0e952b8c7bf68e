using System.CommandLine;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm volume activate</c> and <c>deactivate</c>, which are sent to the node on the guest's host.</summary>
static class ActivationVerbs
{
    const string NeedsNode = "needs a node on each host that uses a volume: start one with 'spm node', and omit --domain";

    static readonly Argument<string> reference = new("volume") { Description = "UUID, unique UUID prefix, or alias" };
    static readonly Option<string> url = CommonOptions.Url();
    static readonly Option<string> on = CommonOptions.On();
    static readonly Option<string> domain = new("--domain", "--lun")
    {
        Description = "a domain on this host's local storage; no node is required",
    };
    static readonly Option<bool> json = CommonOptions.Json();

    public static Command Activate()
    {
        var readOnly = new Option<bool>("--read-only") { Description = "give the guest read-only access to the disk" };
        var exclusive = new Option<bool>("--exclusive")
        {
            Description = "hold the volume's lease while it is active, so that no other host, not even an oVirt host, can activate it; if "
                + "the lease is lost, the guest's writes fail",
        };
        var print = Print();
        var device = new Option<string?>("--as")
        {
            Description = "loop: attach a raw volume of a file domain as a block device on this host, and print its path",
            DefaultValueFactory = _ => "file",
        };
        device.AcceptOnlyFromAmong("file", "loop");
        var command = new Command(
            "activate", "Activate a volume on the node's host and print the QEMU options for it: "
                + "qemu-system-x86_64 … $(spm volume activate VOLUME)")
        {
            reference, readOnly, exclusive, print, device, domain, on, url, json,
        };
        command.SetAction(async (parsed, stop) =>
        {
            if (parsed.Location(domain) is { } place)
            {
                var own = await StorageKinds.Local(place, NeedsNode)
                    .ActivateAsync(parsed.GetValue(reference)!, parsed.GetValue(readOnly), stop);
                return PrintReply(parsed, own, parsed.GetValue(print));
            }
            await using var node = await NodeAt(parsed);
            // Without libvirt there are no saved guests, and an activation should not wait for other hosts.
            if (CommandContext.HasHook && !parsed.GetValue(readOnly))
            {
                await CommandContext.CheckGuestsAsync(node.Address, parsed.GetValue(reference)!);
            }
            if (parsed.GetValue(device) == "loop")
            {
                Console.Out.WriteLine(await LoopDisk.AttachAsync(node, parsed.GetValue(reference)!, parsed.GetValue(readOnly), parsed.GetValue(exclusive)));
                return 0;
            }
            var active = await node.ActivateAsync(parsed.GetValue(reference)!, parsed.GetValue(readOnly), parsed.GetValue(exclusive));
            return PrintReply(parsed, active, parsed.GetValue(print));
        });
        return command.ReportsChangeOf(ChangeReports.Activations(reference))
            .In(DomainScope.OfSource(reference, parsed => parsed.GetValue(readOnly)));
    }

    public static Command Check()
    {
        var command = new Command("check", "Check whether a guest on the node's host could open a volume and its backing chain. "
            + "Writes nothing.") { reference, on, url, json };
        command.SetAction(async parsed =>
        {
            await using var node = await NodeAt(parsed);
            return Output.Report(await node.AskAsync(new CheckVolumeRequest(parsed.GetValue(reference)!)), parsed.GetValue(json));
        });
        return command.In(DomainScope.Of(reference, onlyReads: true));
    }

    public static Command HandOver()
    {
        var to = new Option<string>("--to") { Description = "destination host, by name or host id", Required = true };
        var print = Print();
        var command = new Command("handover", "Deactivate a volume on one host and activate it on another, "
            + "after checking that the destination can open it.") { reference, on, to, print, url, json };
        command.SetAction(async parsed =>
        {
            var volume = parsed.GetValue(reference)!;
            await using var source = await NodeAt(parsed);
            await using var target = await CommonOptions.NodeAt(parsed, url).OnAsync(parsed.GetValue(to));
            var found = await target.AskAsync(new CheckVolumeRequest(volume));
            if (!found.Ok)
            {
                throw Refusal.Conflict($"host '{parsed.GetValue(to)}' cannot open volume {volume}, so nothing was changed: {string.Join("; ", found.Findings.Where(finding => !finding.Ok).Select(finding => finding.Text))}");
            }
            await source.DeactivateAsync(volume, force: false);
            return PrintReply(parsed, await target.ActivateAsync(volume, readOnly: false, exclusive: false), parsed.GetValue(print));
        });
        return command.ReportsChangeOf(ChangeReports.Activations(reference)).In(DomainScope.Of(reference));
    }

    public static Option<string> Print()
    {
        var print = new Option<string>("--print")
        {
            Description = "qemu: all QEMU options for the disk; libvirt: the <disk> element; path: the socket, block device, file or "
                + "directory; lxc: lines for a container's configuration",
            DefaultValueFactory = _ => "qemu",
        };
        print.AcceptOnlyFromAmong("qemu", "libvirt", "path", "lxc");
        return print;
    }

    static int PrintReply(ParseResult parsed, ActivateVolumeReply active, string? form)
    {
        if (parsed.GetValue(json))
        {
            Output.WriteJson(active);
            return 0;
        }
        Console.Out.WriteLine(Printed(active, form));
        return 0;
    }

    public static string Printed(ActivateVolumeReply active, string? form) => form switch
    {
        "path" => active.Socket,
        // A file tree has no QEMU options, so the default format prints its LXC lines.
        "lxc" or "qemu" when active.Lxc is { } lines => lines,
        "lxc" => throw Refusal.Conflict($"volume {active.Volume} is a disk, but a container needs a file tree: 'spm template add --format "
            + "tree' creates one from an archive."),
        "libvirt" => $"{DiskOf(active).Libvirt}\n{LibvirtDisk.MonitorAdvice}",
        _ => DiskOf(active).Qemu,
    };

    public static Command Deactivate()
    {
        var force = new Option<bool>("--force")
        {
            Description = "deactivate even if a guest has the volume open; the guest loses its disk",
        };
        var command = new Command("deactivate", "Deactivate a volume that 'spm volume activate' activated.")
            { reference, force, domain, on, url, json };
        command.SetAction(async (parsed, stop) =>
        {
            if (parsed.Location(domain) is { } place)
            {
                VolumeOutput.PrintDeactivated(
                    await StorageKinds.Local(place, NeedsNode).DeactivateAsync(parsed.GetValue(reference)!, parsed.GetValue(force), stop),
                    parsed.GetValue(json));
                return;
            }
            await using var node = await NodeAt(parsed);
            await LoopDisk.DetachAsync(node, parsed.GetValue(reference)!);
            VolumeOutput.PrintDeactivated(
                await node.DeactivateAsync(parsed.GetValue(reference)!, parsed.GetValue(force)), parsed.GetValue(json));
        });
        return command.ReportsChangeOf(ChangeReports.Activations(reference))
            .In(DomainScope.OfSource(reference, parsed => !parsed.GetValue(force)));
    }

    static DiskReply DiskOf(ActivateVolumeReply active) => active.Disk
        ?? throw Refusal.Conflict($"volume {active.Volume} is a file tree for a container, not a disk: use --print lxc or path.");

    static Task<NodeClient> NodeAt(ParseResult parsed) => CommonOptions.NodeAt(parsed, url).OnAsync(parsed.GetValue(on));
}
