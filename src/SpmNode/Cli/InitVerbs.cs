using System.CommandLine;
using OvirtSpm.SpmNode.Composition;
using OvirtSpm.SpmNode.Machine;
using OvirtSpm.SpmNode.Terminal;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm init</c> and <c>spm join</c>: from a machine to a host of a pool.</summary>
static class InitVerbs
{
    static readonly Option<string?> name = new("--name") { Description = "what this host is called in the pool; the machine's name unless given" };
    static readonly Option<string?> address = new("--address") { Description = "at which other hosts find this one: ADDRESS or ADDRESS:PORT" };
    static readonly Option<string?> watchdog = new("--watchdog") { Description = "none, wdmd, or a device such as /dev/watchdog; what this host has unless given" };
    static readonly Option<string> config = new("--config") { Description = "where the settings go", DefaultValueFactory = _ => NodeSettings.DefaultFile };
    static readonly Option<int?> sectorSize = CommonOptions.SectorSize();
    static readonly Option<bool> yes = new("--yes") { Description = "do it without asking" };
    static readonly Option<bool> json = CommonOptions.Json();

    public static Command Init()
    {
        var lun = new Option<string?>("--lun", "--domain") { Description = "an empty LUN that every host will have; the only one there is unless given" };
        var ioTimeout = new Option<int>("--io-timeout") { Description = "how long one I/O may take, in seconds", DefaultValueFactory = _ => 10 };
        var watchdogTimeout = new Option<int>("--watchdog-timeout") { Description = "within how many seconds a watchdog resets a host that hangs; 0 without watchdogs (unsafe)", DefaultValueFactory = _ => 60 };
        var command = new Command("init", "Make a pool, with this machine as its first host. Shows what it would do, and asks.")
        {
            lun, name, address, watchdog, ioTimeout, watchdogTimeout, config, sectorSize, yes, json,
        };
        command.SetAction(parsed => SpmCommand.GuardAsync(async () => await RunAsync(parsed, await SetupPlan.FirstAsync(
            Choice(parsed, parsed.GetValue(lun)) with { IoTimeoutSeconds = parsed.GetValue(ioTimeout), WatchdogTimeoutSeconds = parsed.GetValue(watchdogTimeout) }))));
        return command;
    }

    public static Command Join()
    {
        var lun = new Option<string>("--lun", "--domain") { Description = "the pool's LUN", Required = true };
        var command = new Command("join", "Make this machine a host of a pool. Shows what it would do, and asks.") { lun, name, address, watchdog, config, sectorSize, yes, json };
        command.SetAction(parsed => SpmCommand.GuardAsync(async () => await RunAsync(parsed, await SetupPlan.NextAsync(Choice(parsed, parsed.GetValue(lun))))));
        return command;
    }

    static SetupChoice Choice(ParseResult parsed, string? lun) => new(
        OnlyLun(lun), parsed.GetValue(sectorSize), parsed.GetValue(name), parsed.GetValue(address), parsed.GetValue(watchdog), Path.GetFullPath(parsed.GetValue(config)!));

    /// <summary>What there is to set up on a host is about LUNs.</summary>
    static string? OnlyLun(string? given)
    {
        if (given is not null)
        {
            LunAccess.RefuseDirectory(given, $"needs nothing on a host but the settings of its node. Write \"domain\" and \"listen\" into {NodeSettings.DefaultFile} on each host and start the service; 'spm domain create --kind file' makes the domain, once");
        }
        return given;
    }

    static async Task<int> RunAsync(ParseResult parsed, SetupPlan plan)
    {
        var (asJson, next) = (parsed.GetValue(json), $"spm join --lun {plan.Settings.Lun}");
        if (!asJson)
        {
            Output.WriteTable(["", ""], plan.Rows);
        }
        var isWanted = parsed.GetValue(yes) || !asJson && Ask();
        if (isWanted)
        {
            await plan.DoAsync(what => Console.Error.WriteLine($"spm: {PlainText.Indented(what)}"));
        }
        if (asJson)
        {
            Output.WriteJson(new SetupReply(isWanted, plan.Settings, plan.Choice.Config, plan.HasUnit, next));
        }
        else
        {
            Console.Out.WriteLine(
                !isWanted ? "Nothing was done. Give --yes to do it."
                : $"{(plan.HasUnit ? "This host is in the pool." : $"Start the node: {plan.Start}")}\nEvery other host: {next}");
        }
        return 0;
    }

    public static bool Ask()
    {
        if (Console.IsInputRedirected)
        {
            return false;
        }
        Console.Error.Write("Do this? [y/N] ");
        return Console.ReadLine()?.Trim() is "y" or "Y" or "yes";
    }
}

/// <param name="Done">False: this is only what would be done.</param>
/// <param name="Config">Where the settings are.</param>
/// <param name="Service">The node runs as a service.</param>
/// <param name="Next">For every other host.</param>
sealed record SetupReply(bool Done, HostSettings Settings, string Config, bool Service, string Next);
