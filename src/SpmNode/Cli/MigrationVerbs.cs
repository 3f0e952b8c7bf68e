using System.CommandLine;
using System.Diagnostics;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.SpmNode.GuestCommands;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm guest migrate…</c>. For a QEMU without libvirt, all requests go to the destination host.</summary>
static class MigrationVerbs
{
    static readonly TimeSpan QemuTimeout = TimeSpan.FromSeconds(60);

    static readonly Option<string> url = CommonOptions.Url();
    static readonly Option<string> on = CommonOptions.On();
    static readonly Option<bool> json = CommonOptions.Json();

    public static Command Prepare()
    {
        var disks = new Argument<string[]>("disk")
        {
            Description = "UUID, unique UUID prefix, or alias; one or more",
            Arity = ArgumentArity.OneOrMore,
        };
        var print = ActivationVerbs.Print();
        var command = new Command("migrate-prepare", "Activate disks that another host is still writing to, "
            + "and print the options for the destination QEMU.") { disks, print, on, url, json };
        command.SetAction(async parsed =>
        {
            await using var node = await CommonOptions.NodeAt(parsed, url).OnAsync(parsed.GetValue(on));
            List<ActivateVolumeReply> active = [];
            foreach (var disk in parsed.GetValue(disks)!)
            {
                active.Add(await node.PrepareMigrationAsync(disk));
            }
            Output.Print(parsed.GetValue(json), active,
                string.Join('\n', active.Select(one => ActivationVerbs.Printed(one, parsed.GetValue(print)))));
        });
        return command.In(DomainScope.Of(disks));
    }

    public static Command Migrate()
    {
        var guest = new Argument<string?>("guest") { Description = "name or UUID of a registered guest", Arity = ArgumentArity.ZeroOrOne };
        var to = new Option<string>("--to") { Description = "name or host id of its next host; by default, the one with most free memory" };
        var via = new Option<string>("--via") { Description = "with --qmp: the address on which that QEMU listens, as tcp:HOST:PORT" };
        var (options, qmp, name) = (new MigrateVerb(), Qmp(), Name());
        var command = new Command("migrate", "Migrate a running guest to another host. Without libvirt, --qmp names a QEMU that was "
            + "started here with '-incoming defer', and the source QEMU exits.") { guest, to, qmp, via, name, on, url, json };
        command.SetAction((parsed, stop) => (parsed.GetValue(guest), parsed.GetValue(qmp), parsed.GetValue(via)) switch
        {
            ({ } registered, null, null) when (parsed.GetValue(name) ?? parsed.GetValue(on)) is null => MigrateVerb.RunAsync(
                CommonOptions.UrlOf(parsed, url), registered, options.RequestOf(parsed, parsed.GetValue(to)), parsed.GetValue(json), stop),
            (null, { } socket, { } address) when parsed.GetValue(to) is null =>
                TakeOverAsync(parsed, new(socket, parsed.GetValue(name)), address, stop),
            _ => throw Refusal.Invalid("specify a guest and optionally --to or, without libvirt, both --qmp and --via."),
        });
        return options.AddTo(command).In(parsed => parsed.GetValue(qmp) is null ? DomainScope.Home : DomainScope.NamedForGuest);
    }

    public static Command Settle()
    {
        var (qmp, name) = (Qmp(), Name());
        qmp.Required = true;
        var command = new Command("migrate-settle", "Wait for a migration run by another program to complete, then take over the "
            + "guest's disks.") { qmp, name, on, url, json };
        command.SetAction((parsed, stop) => TakeOverAsync(parsed, new(parsed.GetValue(qmp)!, parsed.GetValue(name)), via: null, stop));
        return command.In(DomainScope.NamedForGuest);
    }

    static Option<string> Qmp() => new("--qmp")
    {
        Description = "full path of the destination QEMU's QMP socket; the node watches it from then on",
    };

    static Option<string> Name() => new("--name") { Description = "display name of the guest" };

    static async Task TakeOverAsync(ParseResult parsed, WatchGuestRequest destination, string? via, CancellationToken stop)
    {
        await using var node = await CommonOptions.NodeAt(parsed, url).OnAsync(parsed.GetValue(on));
        var guest = await node.WatchGuestAsync(destination);
        var begun = await BeginAsync(node, new GuestWork.Migrate(via) { Guest = guest.Name }, stop);
        var done = await CommandContext.RunAsync("migrating", parsed.GetValue(json), stop, context =>
            new RunningGuest(context, node, begun).FollowAsync());
        Output.Print(parsed.GetValue(json), done, PlainText.Line($"the disks of guest '{guest.Name}' are now on this host"));
    }

    /// <summary>
    /// Starts the task. In a migration that a VM manager runs, retries until the manager has started the destination QEMU.
    /// </summary>
    static async Task<TaskReply> BeginAsync(NodeClient node, GuestWork.Migrate work, CancellationToken stop)
    {
        for (var began = Stopwatch.GetTimestamp(); ; await Task.Delay(100, stop))
        {
            try
            {
                return await node.BeginAsync(work);
            }
            catch (Refusal early) when (early.Reason == GuestWork.NoGuest && work.Via is null
                && Stopwatch.GetElapsedTime(began) < QemuTimeout)
            {
            }
        }
    }
}
