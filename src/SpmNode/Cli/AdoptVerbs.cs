using System.CommandLine;
using OvirtSpm.BlockDomain;
using OvirtSpm.CommonPool.Hosts;
using OvirtSpm.Contracts;
using OvirtSpm.SpmNode.Composition;
using OvirtSpm.SpmNode.Terminal;
using OvirtSpm.Volumes.Domain;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm domain adopt</c> and <c>release</c>: a domain that oVirt wrote is led from here, and given back.</summary>
static class AdoptVerbs
{
    static readonly Option<string> lun = new("--lun", "--domain") { Description = "the domain: " + CommonOptions.Place, Required = true };
    static readonly Option<int?> sectorSize = CommonOptions.SectorSize();
    static readonly Option<bool> wait = CommonOptions.WaitForDead();

    static readonly Option<bool> json = CommonOptions.Json();

    public static Command Adopt()
    {
        var ioTimeout = new Option<int>("--io-timeout")
        {
            Description = "I/O timeout in seconds; oVirt uses 10",
            DefaultValueFactory = _ => 10,
        };
        var watchdog = new Option<int>("--watchdog-timeout")
        {
            Description = "seconds within which the watchdog resets a hung host; must match sanlock's on all hosts (60, unless its "
                + "watchdog_fire_timeout is set); 0 for no watchdog (unsafe)",
            DefaultValueFactory = _ => 60,
        };
        var yes = new Option<bool>("--yes") { Description = "apply the change; without this option it is only shown" };
        var poolSize = new Option<string?>("--pool-size")
        {
            Description = "with vg:NAME: maximum size of the domain's thin pool in the volume group, e.g. 100G; "
                + "the pool starts at a tenth of that",
        };
        var command = new Command("adopt", "Prepare an oVirt domain (version 5) for spm by adding spm's own structures to it. Refused "
            + "while a host uses the domain. With vg:NAME: create a domain of thin volumes in an existing volume group of this host, "
            + "alongside its other volumes.")
        {
            lun, poolSize, ioTimeout, watchdog, yes, wait, sectorSize, json,
        };
        command.SetAction((parsed, stop) => SpmCommand.GuardAsync(async () =>
        {
            if (DomainPlace.Of(parsed.GetValue(lun)!) is DomainPlace.Local { Kind: LocalDomain.Thin } group)
            {
                return await ThinAdoptVerbs.AdoptAsync(group.GroupName, parsed.GetValue(poolSize), parsed.GetValue(yes), parsed.GetValue(json), stop);
            }
            if (parsed.GetValue(poolSize) is not null)
            {
                throw Refusal.Unsupported("--pool-size applies only to a volume group of this host (--domain vg:NAME). Omit it.");
            }
            if (LunAccess.DirectoryOf(parsed.GetValue(lun)!) is { } directory)
            {
                // A domain on files needs no watchdog.
                var chosen = new AdoptionOptions(parsed.GetValue(ioTimeout), parsed.GetResult(watchdog) is { Implicit: false } ? parsed.GetValue(watchdog) : 0, parsed.GetValue(wait));
                return await ShareAdoptVerbs.AdoptAsync(directory, chosen, parsed.GetValue(yes), parsed.GetValue(json), stop);
            }
            var options = new AdoptionOptions(parsed.GetValue(ioTimeout), parsed.GetValue(watchdog), parsed.GetValue(wait));
            using var device = LunAccess.OpenLun(parsed.GetValue(lun)!, readOnly: !parsed.GetValue(yes), parsed.GetValue(sectorSize));
            var domain = await StorageDomain.OpenAnyAsync(device);
            if (domain is PoolDomain)
            {
                return Say(parsed, new AdoptionReply($"{domain.Uuid}", Adopted: true, Written: false),
                    $"domain {domain.Uuid} already has the volume 'spm'; nothing to do.");
            }
            var plan = await AdoptionPlan.MakeAsync(domain, options);
            if (!parsed.GetValue(yes))
            {
                return await ShowAsync(parsed, plan);
            }
            var adopted = await LunAccess.AdoptAsync(device, options, stop);
            return Say(
                parsed, new AdoptionReply($"{adopted.Uuid}", Adopted: true, Written: true, adopted.Group.Epoch, adopted.Group.Seqno),
                $"domain {adopted.Uuid} is adopted: epoch {adopted.Group.Epoch}, seqno {adopted.Group.Seqno}. "
                + "'spm domain release' returns it to oVirt.");
        }));
        return command;
    }

    public static Command Release()
    {
        var yes = new Option<bool>("--yes") { Description = "required, because no node can serve the domain afterwards" };
        var command = new Command("release", "Return a domain to oVirt by removing what 'spm domain adopt' added. Refused while a host "
            + "uses the domain or a volume is active.")
        {
            lun, yes, wait, sectorSize,
        };
        command.SetAction((parsed, stop) => SpmCommand.GuardAsync(async () =>
        {
            var path = parsed.GetValue(lun)!;
            if (DomainPlace.Of(path) is DomainPlace.Local { Kind: LocalDomain.Thin } group)
            {
                return await ThinAdoptVerbs.ReleaseAsync(group.GroupName, parsed.GetValue(yes), stop);
            }
            if (LunAccess.DirectoryOf(path) is { } directory)
            {
                return await ShareAdoptVerbs.ReleaseAsync(directory, parsed.GetValue(yes), parsed.GetValue(wait), stop);
            }
            using (var device = LunAccess.OpenLun(path, readOnly: true, parsed.GetValue(sectorSize)))
            {
                var domain = await StorageDomain.OpenAnyAsync(device);
                if (domain is not PoolDomain)
                {
                    Console.Out.WriteLine($"domain {domain.Uuid} has no volume 'spm'; nothing to do.");
                    return 0;
                }
                if (!parsed.GetValue(yes))
                {
                    throw Refusal.Conflict($"{path}: the host records, activation maps and journal of domain {domain.Uuid} would be "
                        + "deleted; its volumes would be kept. Use --yes to proceed.");
                }
            }
            await LunAccess.ReleaseDomainAsync(path, parsed.GetValue(sectorSize), parsed.GetValue(wait), stop);
            Console.Out.WriteLine($"{path} belongs to oVirt again. 'spm domain adopt' prepares it for spm once more.");
            return 0;
        }));
        return command;
    }

    static int Say(ParseResult parsed, AdoptionReply reply, string sentence)
    {
        VolumeVerbs.Say(parsed.GetValue(json), reply, sentence);
        return 0;
    }

    static async Task<int> ShowAsync(ParseResult parsed, AdoptionPlan plan)
    {
        var held = await HostWatch.HeldAsync(plan.Domain);
        if (parsed.GetValue(json))
        {
            Output.WriteJson(new AdoptionReply(
                $"{plan.Domain.Uuid}", Adopted: false, Written: false, OffsetBytes: plan.OffsetBytes, Tags: [.. plan.Tags], Notes: [.. plan.Notes], InTheWay: [.. held.Select(holder => holder.Name)]));
            return 0;
        }
        Console.Out.WriteLine($"domain {plan.Domain.Uuid}, version {plan.Domain.Description.Version}, {plan.Domain.Group.LogicalVolumes.Length} logical volumes. 'spm domain adopt --yes' would add:");
        Console.Out.WriteLine($"  logical volume 'spm', {DomainLimits.ExtentBytes >> 20} MiB at extent {plan.Place.StartExtent} (byte {plan.OffsetBytes} of the LUN)");
        foreach (var tag in plan.Tags.Append($"{PoolTags.EpochPrefix}<version of the SPM lease>"))
        {
            Console.Out.WriteLine($"  volume group tag {tag}");
        }
        foreach (var note in plan.Notes)
        {
            Console.Out.WriteLine($"Note: {note}");
        }
        foreach (var holder in held)
        {
            Console.Out.WriteLine($"Not possible yet: {holder.Name} is in use.");
        }
        Console.Out.WriteLine("Nothing was written. Use --yes to proceed.");
        return 0;
    }
}
