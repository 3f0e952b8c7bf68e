using System.CommandLine;
using System.CommandLine.Parsing;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.SpmNode.Settings;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.SpmNode.Manual;

/// <summary><c>spm complete -- WORDS</c>: prints the names of disks, snapshots or hosts that can follow the words, one per line.</summary>
static class NameCompletion
{
    const string Cursor = "\u0001";

    enum Kind { None, Disk, Template, Snapshot, Host }

    static TimeSpan Timeout => TimeSpan.FromSeconds(Math.Max(5, DomainQuery.Timeout.TotalSeconds));

    /// <summary>Whether an argument or option takes a name from the pool. The shell runs <c>spm complete</c> only for these.</summary>
    public static bool TakesNames(Command command, Symbol symbol) => KindOf(command, symbol) != Kind.None;

    public static bool TakesNames(Verb verb) => verb.Command.Arguments.Any(argument => TakesNames(verb.Command, argument));

    /// <param name="root">Builds the command tree for a first word.</param>
    public static Command Create(Func<string, Command> root)
    {
        var words = new Argument<string[]>("word") { Arity = ArgumentArity.OneOrMore };
        var command = new Command("complete") { words };
        command.Hidden = true;
        command.SetAction(async (parsed, stop) =>
        {
            var typed = Array.ConvertAll(parsed.GetValue(words)!, word => word.Trim('\'', '"'));
            var names = Task.Run(() => NamesAsync(root(typed[0]).Parse([.. typed, Cursor])), stop);
            await Task.WhenAny(names, Task.Delay(Timeout, stop));
            // Completion never prints errors; the command will report them when it is run.
            foreach (var name in names.IsCompletedSuccessfully ? (await names).Distinct().Where(name => !name.Any(char.IsControl)) : [])
            {
                Console.Out.WriteLine(name);
            }
        });
        return command;
    }

    static Kind KindOf(Command command, Symbol symbol) => (command.Name, symbol.Name) switch
    {
        (_, "disk" or "volume") or ("create", "--parent" or "--from") => Kind.Disk,
        (_, "template" or "--template") => Kind.Template,
        (_, "snapshot") => Kind.Snapshot,
        (_, "HOST" or "--on") or ("handover", "--to") => Kind.Host,
        _ => Kind.None,
    };

    static async Task<IEnumerable<string>> NamesAsync(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        if (command.Action is null)
        {
            FullProgram.Require();
        }
        var kind = parsed.CommandResult.Children.FirstOrDefault(result => result.Tokens.Any(token => token.Value == Cursor)) switch
        {
            ArgumentResult result => KindOf(command, result.Argument),
            OptionResult result => KindOf(command, result.Option),
            _ => Kind.None,
        };
        if (kind == Kind.None)
        {
            return [];
        }
        Option<T> Own<T>(Option<T> common) => command.Options.OfType<Option<T>>().FirstOrDefault(one => one.Name == common.Name) ?? common;
        var target = CommonOptions.Target(parsed, Own(CommonOptions.Lun()), Own(CommonOptions.Url()));
        var (typed, host) = (new TypedCommand(parsed, []), HostDomains.Read());
        var named = typed.Value("--domain") is { } name ? host.Find(name) : null;
        if (host.HasGateway && typed.Url is null && (named is not null || target.Lun is null))
        {
            var answers = await DomainQuery.AskAsync(
                named is null ? host.All : [named], (domain, _) => NamesAsync(parsed, kind, new NodeClient(domain.Url)), Timeout / 2);
            return answers.SelectMany(answer => answer.Value ?? []);
        }
        if (target.Lun is not null)
        {
            FullProgram.Require();
        }
        return await NamesAsync(parsed, kind, StorageKinds.OpenPool(parsed, target, Own(CommonOptions.SectorSize())));
    }

    static async Task<IEnumerable<string>> NamesAsync(ParseResult parsed, Kind kind, IStoragePool opened)
    {
        await using var pool = opened;
        return kind switch
        {
            Kind.Host => pool is NodeClient node ? (await node.HostsAsync()).Select(host => host.Name) : [],
            Kind.Snapshot => (await pool.AskAsync(new ListSnapshotsRequest(parsed.GetRequiredValue<string>("disk")))).Snapshots
                .Select(snapshot => snapshot.Name),
            _ => DiskSummary.Of(await pool.AskAsync(ListVolumesRequest.WithoutSizes))
                .Where(disk => kind == Kind.Disk || disk.Top.Role == "template").Select(disk => disk.Name),
        };
    }
}
