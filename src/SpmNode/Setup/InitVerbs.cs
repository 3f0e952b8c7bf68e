using System.CommandLine;
using OvirtSpm.Node.Setup;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Setup;

/// <summary><c>spm init</c> and <c>spm join</c>: set this machine up as a host of a pool.</summary>
static class InitVerbs
{
    static readonly Option<string?> name = new("--name") { Description = "this host's name in the pool; the host name by default" };
    static readonly Option<string?> address = new("--address")
    {
        Description = "address at which other hosts reach this one: ADDRESS or ADDRESS:PORT",
    };
    static readonly Option<string?> watchdog = new("--watchdog")
    {
        Description = "none, wdmd, pve, or a device such as /dev/watchdog; detected by default",
    };
    static readonly Option<string> config = new("--config")
    {
        Description = "configuration file to write",
        DefaultValueFactory = _ => HostSettings.DefaultFile,
    };
    static readonly Option<int?> sectorSize = CommonOptions.SectorSize();
    static readonly Option<bool> yes = new("--yes") { Description = "do not prompt for confirmation" };
    static readonly Option<bool> json = CommonOptions.Json();

    public static Command Init()
    {
        var lun = new Option<string?>("--lun", "--domain")
        {
            Description = "an empty LUN or a directory that every host will share; optional if there is only one empty LUN",
        };
        var ioTimeout = new Option<int>("--io-timeout")
        {
            Description = "I/O timeout in seconds; on NFS, the default is a tenth of the server's lease time",
            DefaultValueFactory = _ => 10,
        };
        var watchdogTimeout = new Option<int>("--watchdog-timeout")
        {
            Description = "seconds within which the watchdog resets a hung host; 0 for no watchdog (unsafe)",
            DefaultValueFactory = _ => 60,
        };
        var takeover = CommonOptions.Takeover("quick on a LUN");
        var command = new Command("init", "Create a pool with this machine as its first host. Shows the plan and prompts for confirmation.")
        {
            lun, name, address, watchdog, ioTimeout, watchdogTimeout, takeover, config, sectorSize, yes, json,
        };
        command.SetAction(async parsed => await RunAsync(parsed, await SetupPlan.FirstAsync(
            Choice(parsed, parsed.GetValue(lun)) with
            {
                IoTimeoutSeconds = parsed.GetResult(ioTimeout) is { Implicit: false } ? parsed.GetValue(ioTimeout) : null,
                WatchdogTimeoutSeconds = parsed.GetResult(watchdogTimeout) is { Implicit: false } ? parsed.GetValue(watchdogTimeout) : null,
                Takeover = parsed.GetValue(takeover) })));
        return command.In(DomainScope.None);
    }

    public static Command Join()
    {
        var lun = new Option<string>("--lun", "--domain") { Description = "the pool's LUN or directory", Required = true };
        var command = new Command("join", "Add this machine to a pool as a host. Shows the plan and prompts for confirmation.")
            { lun, name, address, watchdog, config, sectorSize, yes, json };
        command.SetAction(async parsed => await RunAsync(parsed, await SetupPlan.NextAsync(Choice(parsed, parsed.GetValue(lun)))));
        return command.In(DomainScope.None);
    }

    static SetupChoice Choice(ParseResult parsed, string? lun) => new(
        lun, parsed.GetValue(sectorSize), parsed.GetValue(name), parsed.GetValue(address), parsed.GetValue(watchdog),
        Path.GetFullPath(parsed.GetValue(config)!));

    static async Task<int> RunAsync(ParseResult parsed, SetupPlan plan)
    {
        var (asJson, next) = (parsed.GetValue(json), $"spm join --domain {Shell.Word(plan.Settings.Lun)}");
        if (!asJson)
        {
            Output.WriteTable(["", ""], plan.Rows);
        }
        var isWanted = parsed.GetValue(yes) || !asJson && Output.Confirm();
        var changed = isWanted && await plan.DoAsync(what => Console.Error.WriteLine($"spm: {PlainText.Indented(what)}"));
        if (plan.Libvirt.Warning is { } warning)
        {
            await Console.Error.WriteLineAsync($"spm: warning: {PlainText.Line(warning)}");
        }
        if (asJson)
        {
            var reply = new SetupReply(
                isWanted, plan.Settings, plan.Choice.Config, plan.HasUnit, next, plan.Restarts.Words, plan.Libvirt.Warning);
            Output.WriteChange(reply, changed);
        }
        else if (isWanted && !changed)
        {
            Console.Out.WriteLine("This host is already set up; nothing was changed.");
        }
        else
        {
            Console.Out.WriteLine(
                !isWanted ? "Nothing was done. Use --yes to proceed."
                : $"{(plan.HasUnit ? "This host is in the pool." : $"Start the node: {plan.Start}")}\nOn every other host: {next}");
        }
        return 0;
    }
}

/// <param name="Done">False if the plan was only shown.</param>
/// <param name="Config">The path of the settings file.</param>
/// <param name="Service">The node runs as a service.</param>
/// <param name="Next">The command to run on every other host.</param>
/// <param name="Restarts">Whether this host restarts guests, and why.</param>
/// <param name="Warning">Why libvirt was not set up.</param>
sealed record SetupReply(bool Done, HostSettings Settings, string Config, bool Service, string Next, string Restarts, string? Warning);
