using System.CommandLine;
using System.Diagnostics;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm guest migrate…</c>. All requests go to the destination host.</summary>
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

    public static Command Migrate() => Verb(
        "migrate", "Migrate a running guest from another host to a QEMU started here with '-incoming defer'. The source QEMU exits.",
        new("--via") { Description = "address on which the destination QEMU listens for the source: tcp:HOST:PORT", Required = true });

    public static Command Settle() => Verb("migrate-settle",
        "Wait for a migration run by another program to complete, then take over the guest's disks.", null);

    static Command Verb(string verb, string what, Option<string>? via)
    {
        var qmp = new Option<string>("--qmp")
        {
            Description = "full path of the destination QEMU's QMP socket; the node watches it from then on",
            Required = true,
        };
        var name = new Option<string>("--name") { Description = "display name of the guest" };
        var command = new Command(verb, what) { qmp, name, on, url, json };
        if (via is not null)
        {
            command.Add(via);
        }
        command.SetAction(async (parsed, stop) =>
        {
            await using var node = await CommonOptions.NodeAt(parsed, url).OnAsync(parsed.GetValue(on));
            var guest = await node.WatchGuestAsync(new WatchGuestRequest(parsed.GetValue(qmp)!, parsed.GetValue(name)));
            var work = new GuestWork.Migrate(via is null ? null : parsed.GetValue(via)) { Guest = guest.Name };
            var begun = await BeginAsync(node, work, stop);
            var done = await CommandContext.RunAsync("migrating", parsed.GetValue(json), stop, context =>
                new RunningGuest(context, node, begun).FollowAsync());
            Output.Print(parsed.GetValue(json), done, PlainText.Line($"the disks of guest '{guest.Name}' are now on this host"));
        });
        return command.In(DomainScope.NamedForGuest);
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
