using System.CommandLine;
using OvirtSpm.Node.Offline;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm domain adopt</c> and <c>release</c>: take over a domain from oVirt, and return it.</summary>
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
        command.SetAction(async (parsed, stop) =>
        {
            var adoption = new Adoption(
                new AdoptionOptions(parsed.GetValue(ioTimeout), parsed.GetValue(watchdog), parsed.GetValue(wait))
                {
                    // In a script, --wait is the confirmation.
                    Confirm = () => Console.IsInputRedirected || Output.Confirm(),
                },
                parsed.GetResult(watchdog) is { Implicit: false }, parsed.GetValue(poolSize), parsed.GetValue(yes), parsed.GetValue(json));
            await StorageKinds.Find(parsed.Location(lun)!, parsed.GetValue(sectorSize)).AdoptAsync(adoption, stop);
        });
        return command.In(DomainScope.Storage);
    }

    public static Command Release()
    {
        var yes = new Option<bool>("--yes") { Description = "required, because no node can serve the domain afterwards" };
        var force = new Option<bool>("--force") { Description = "release it even if oVirt's VM definitions do not match the disks" };
        var command = new Command("release", "Return a domain to oVirt by removing what 'spm domain adopt' added. Refused while a host "
            + "uses the domain or a volume is active.")
        {
            lun, yes, force, wait, sectorSize,
        };
        command.SetAction(async (parsed, stop) =>
        {
            var place = StorageKinds.Find(parsed.Location(lun)!, parsed.GetValue(sectorSize));
            var release = new Release(parsed.GetValue(yes), parsed.GetValue(wait), parsed.GetValue(force));
            Console.Out.WriteLine(await place.ReleaseAsync(release, stop));
        });
        return command.In(DomainScope.Storage);
    }
}
