using System.CommandLine;
using OvirtSpm.Node.Kinds;
using OvirtSpm.Storage.Block.Domain.Encryption;
using OvirtSpm.Storage.Block.Kernel;
using OvirtSpm.Storage.Block.Setup;
using OvirtSpm.Terminal;

namespace OvirtSpm.Storage.Block.Commands;

/// <summary><c>spm host setup</c>: configures this host's lvm2 so that it never opens a pool's LUNs.</summary>
static class HostSetupVerb
{
    public static Command Create()
    {
        var lun = new Option<string[]>("--lun", "--domain")
        {
            Description = "a LUN of the pool; repeat for every LUN, including the domain's first",
            DefaultValueFactory = _ => [],
        };
        var root = new Option<string>("--root") { Description = "root of the host's file system, e.g. of a mounted image", DefaultValueFactory = _ => "/" };
        var sectorSize = CommonOptions.SectorSize();
        var yes = new Option<bool>("--yes") { Description = "apply the change; without this option it is only shown" };
        var json = CommonOptions.Json();
        var undo = new Option<bool>("--undo") { Description = "show the removal of the lines; with --yes, remove them" };
        var command = new Command("setup", "Show the lvmlocal.conf lines that hide the pool's LUNs from this host's lvm2; "
            + "with --yes, write them.") { lun, root, sectorSize, yes, undo, json };
        command.SetAction(async parsed =>
        {
            foreach (var given in parsed.Locations(lun))
            {
                DomainAddress.RefuseDirectory(given, "has no LUN that lvm2 could open: there is nothing to set up on this host");
            }
            var folder = new LvmFolder(parsed.GetValue(root)!);
            var (luns, back) = (Array.ConvertAll(parsed.Locations(lun), LunAccess.PathOf), parsed.GetValue(undo));
            if (luns.Length == 0 != back)
            {
                throw Refusal.Invalid(back ? "--undo removes everything that 'spm host setup' wrote. Use it without --domain."
                    : "specify --domain once for each LUN of the pool.");
            }
            var inspected = await LvmLuns.InspectAsync(luns, parsed.GetValue(sectorSize));
            foreach (var locked in inspected.Where(one => one.IsLocked))
            {
                await Console.Error.WriteLineAsync(
                    $"spm: warning: {LuksHeader.LockedAdvice(locked.Path)}. Otherwise lvm2 still sees the pool on the opened device.");
            }
            var plan = back ? HostSetup.Undo(folder.Read()) : HostSetup.Plan(folder.Read(), inspected);
            var written = plan is HostPlan.Change && parsed.GetValue(yes);
            if (plan is HostPlan.Change change && written)
            {
                folder.Write(change.Local, keep: !back);
            }
            if (parsed.GetValue(json))
            {
                Output.WriteJson(plan switch
                {
                    HostPlan.Change would => new HostSetupReply(folder.Local, written, [.. would.Removed], [.. would.Added], [.. would.Notes]),
                    _ => new HostSetupReply(folder.Local, Written: false, Removed: [], Added: [], [((HostPlan.Nothing)plan).Why]),
                });
                return;
            }
            Show(plan, folder.Local, written, back);
        });
        return command;
    }

    static void Show(HostPlan plan, string path, bool written, bool back)
    {
        switch (plan)
        {
            case HostPlan.Nothing nothing:
                Console.Out.WriteLine($"Nothing to do: {nothing.Why}.");
                break;
            case HostPlan.Change change:
                Console.Out.WriteLine($"--- {path}\n+++ {path}{(change.Local is null ? " (deleted)" : "")}");
                foreach (var line in change.Removed.Select(line => "-" + line).Concat(change.Added.Select(line => "+" + line)))
                {
                    Console.Out.WriteLine(line);
                }
                foreach (var note in change.Notes)
                {
                    Console.Out.WriteLine($"Note: {note}");
                }
                Console.Out.WriteLine(!written ? "Nothing was written. Use --yes to proceed."
                    : back ? $"{path} was restored." : $"{path} was written. 'spm host setup --undo --yes' removes these lines.");
                break;
        }
    }
}
