using System.CommandLine;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.UserLeases;
using OvirtSpm.Node.LeaseService;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm lease release</c> and <c>repair</c>: recover a lease from a dead holder or a damaged sector.</summary>
static class LeaseRepairVerbs
{
    public static Command Release(Option<string> lun, Option<int?> sectorSize, Option<bool> json)
    {
        var name = LeaseVerbs.Name();
        var wait = new Option<bool>("--wait") { Description = "if the holder appears dead, wait until it is proven dead" };
        var command = new Command("release", "Release a lease whose holder is dead.") { lun, name, sectorSize, wait, json };
        command.SetAction(async (parsed, stop) =>
        {
            var wanted = UserLeaseName.Checked(parsed.GetValue(name)!);
            // Acquire and release the lease. This reuses the proof that the holder is dead, and increments the version like any change of
            // owner.
            await using var lease = await StorageKinds.Shared(parsed.Location(lun)!, parsed.GetValue(sectorSize)).TakeLeaseAsync(
                wanted, parsed.GetValue(wait) ? TimeSpan.FromHours(1) : TimeSpan.Zero,
                note => Console.Error.WriteLine($"spm: {note}"), stop, onlyFromTheDead: true);
            if (await lease.ReleaseAsync() is { } why)
            {
                throw Refusal.Unavailable(why);
            }
            if (parsed.GetValue(json))
            {
                Output.WriteJson(new { name = wanted, state = "free", version = lease.Version });
            }
            else
            {
                Console.Out.WriteLine($"the lease '{wanted}' is free");
            }
        });
        return command.In(DomainScope.Storage);
    }

    public static Command Repair(Option<string> lun, Option<int?> sectorSize, Option<bool> json)
    {
        var name = new Option<string?>("--name") { Description = "lease name; the SPM lease by default" };
        var yes = new Option<bool>("--yes") { Description = "rewrite the sectors; without this option they are only shown" };
        var wait = new Option<bool>("--wait")
        {
            Description = "if a host whose sector is damaged appears dead, wait until it is proven dead",
        };
        var command = new Command("repair",
            "Show the damaged sectors of a lease; with --yes, rewrite them. Their hosts must be stopped or proven dead.")
        {
            lun, name, sectorSize, yes, wait, json,
        };
        command.SetAction(async (parsed, stop) =>
        {
            var wanted = parsed.GetValue(name) is { } given ? UserLeaseName.Checked(given) : null;
            var place = StorageKinds.Shared(parsed.Location(lun)!, parsed.GetValue(sectorSize));
            if (!parsed.GetValue(yes))
            {
                using var controlArea = await place.OpenControlAreaAsync(readOnly: true);
                var preview = await RepairOfAsync(controlArea, wanted);
                await PrintAsync(preview, await preview.FindAsync(), written: false, parsed.GetValue(json));
                return 0;
            }
            return await place.AsOfflineHostAsync(async (domain, membership) =>
            {
                var repair = await RepairOfAsync(domain, wanted);
                var faults = await repair.FindAsync();
                await repair.WriteAsync(faults, parsed.GetValue(wait), membership.Identity.HostId, () => membership.IsValid, stop);
                await PrintAsync(repair, faults, written: true, parsed.GetValue(json));
                return 0;
            }, stop);
        });
        return command.In(DomainScope.Storage);
    }

    static async Task<LeaseRepair> RepairOfAsync(IControlArea domain, string? name) => name is null
        ? new LeaseRepair(domain, domain.Leases, domain.SpmLeaseOffset, IControlArea.SpmResource, ThisHost.BootClock)
        : new LeaseRepair(domain, domain.ExternalLeases, await new LeaseDirectory(domain).FindAsync(name), name, ThisHost.BootClock);

    static async Task PrintAsync(LeaseRepair repair, IReadOnlyList<LeaseRepair.Fault> faults, bool written, bool asJson)
    {
        if (asJson)
        {
            Output.WriteJson(new
            {
                written,
                changed = written && faults.Count > 0,
                faults = faults.Select(fault => new { fault.Where, error = fault.Error.ToString(), fault.OffsetBytes, fault.Hosts }),
            });
            return;
        }
        if (faults.Count == 0)
        {
            Console.Out.WriteLine("nothing to repair: no sector is damaged");
        }
        foreach (var fault in faults)
        {
            Console.Out.WriteLine($"{fault.Where}, byte {fault.OffsetBytes} of the lease: {fault.Error}; {(written ? "rewritten" : "would be rewritten")}");
            if (!written)
            {
                foreach (var holder in await repair.HoldersAsync(fault.Hosts))
                {
                    Console.Out.WriteLine($"  {holder.Name} is in use: stop that host first, or use --wait until it is proven dead");
                }
            }
        }
        if (faults.Count > 0 && !written)
        {
            Console.Out.WriteLine("Nothing was written. Use --yes to proceed.");
        }
    }
}
