using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using System.Runtime.InteropServices;
using OvirtSpm.SpmNode.Composition;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>The <c>spm</c> program: builds the command tree and runs a command line.</summary>
/// <remarks>
/// The exit code is 0 for success, 1 for a failure (explained on stderr) and 2 for a usage error; <see cref="Failures"/> has optional
/// detailed codes. Only the requested output goes to stdout.
/// </remarks>
public static class SpmCommand
{
    static readonly OrderedDictionary<string, Func<Command>> groups = new()
    {
        ["status"] = NodeCommands.CreateStatus,
        [HealthVerb.Name] = HealthVerb.Create,
        ["disk"] = DiskVerbs.Create,
        ["snapshot"] = SnapshotVerbs.Create,
        ["backup"] = () => FullCommands.Create("backup"),
        ["template"] = TemplateVerbs.Create,
        ["guest"] = GuestVerbs.Create,
        ["task"] = TaskVerbs.Create,
        ["init"] = () => FullCommands.Create("init"),
        ["join"] = () => FullCommands.Create("join"),
        ["host"] = HostCommands.Create,
        ["domain"] = DomainVerbs.Create,
        ["access"] = AccessVerbs.Create,
        ["libvirt"] = LibvirtVerbs.Create,
        ["ovirt"] = () => FullCommands.Create("ovirt"),
        ["volume"] = VolumeVerbs.Create,
        ["lease"] = LeaseVerbs.Create,
        ["node"] = () => FullCommands.Create("node"),
        ["gateway"] = () => FullCommands.Create("gateway"),
        ["manual"] = () => FullCommands.Create("manual"),
        ["doctor"] = () => FullCommands.Create("doctor"),
        ["events"] = EventsVerb.Create,
        ["journal"] = JournalVerbs.Create,
        ["metadata"] = () => FullCommands.Create("metadata"),
        ["image"] = () => FullCommands.Create("image"),
        ["demo"] = () => FullCommands.Create("demo"),
        ["bench"] = () => FullCommands.Create("bench"),
        ["complete"] = () => Manual.NameCompletion.Create(Create),
    };

    /// <summary>The headings in the help, by the first of the groups above that they apply to.</summary>
    static readonly Dictionary<string, string> sections = new()
    {
        ["status"] = "Everyday commands", ["init"] = "Administration commands", ["doctor"] = "Diagnostic commands",
    };

    /// <param name="first">
    /// The first argument. If it names a group, only that group is built: JIT-compiling all of them would dominate a short command's run
    /// time.
    /// </param>
    internal static RootCommand Create(string first = "")
    {
        var root = new RootCommand("Manages the disks of virtual machines on shared LUNs, shared directories and local storage.");
        var help = root.Options.OfType<HelpOption>().Single();
        help.Action = new Manual.GroupedHelp((SynchronousCommandLineAction)help.Action!, sections);
        foreach (var name in groups.Keys)
        {
            if (name == first || !groups.ContainsKey(first))
            {
                root.Add(groups[name]());
            }
        }
        return root;
    }

    /// <summary>Runs the command as the process's entry point, with signal handling.</summary>
    public static async Task<int> RunAsync(string[] arguments)
    {
        StandardStreams.FillClosed();
        PlainConsole.Use();
        using var hangup = PosixSignalRegistration.Create(PosixSignal.SIGHUP, ShutDownOnHangup);
        return await RunAsync(arguments, afterSignal: TimeSpan.FromMinutes(2), CancellationToken.None);
    }

    /// <param name="afterSignal">How long the command may take to stop after SIGINT or SIGTERM; null: it handles no signals.</param>
    internal static async Task<int> RunAsync(string[] arguments, TimeSpan? afterSignal, CancellationToken stop)
    {
        var root = Create(arguments is [var first, ..] ? first : "");
        var parsed = TypedCommand.Parse(root, arguments is ["help", .. var about] ? [.. about, "--help"] : arguments);
        var options = parsed.CommandResult.Children.OfType<OptionResult>();
        Failures.Begin(json: options.Any(option => option is { Implicit: false, Option.Name: "--json" }));
        return await Failures.GuardAsync(() => RunAsync(new TypedCommand(parsed, arguments), afterSignal, stop));
    }

    static async Task<int> RunAsync(TypedCommand command, TimeSpan? afterSignal, CancellationToken stop)
    {
        var parsed = command.Parsed;
        if (parsed.Action is null || parsed.Action != parsed.CommandResult.Command.Action)
        {
            // The help and the suggestions of a usage error need all commands.
            FullProgram.Require();
        }
        if (parsed.Errors.Count > 0)
        {
            var usage = UsageErrors.Report(parsed);
            return command.Words is [HealthVerb.Name, ..] ? HealthVerb.UnknownExitCode : usage;
        }
        if (UsageErrors.ReportOptionAsName(parsed) is { } exitCode)
        {
            return exitCode;
        }
        return await new DomainRouter(command, routed => InvokeAsync(routed, afterSignal, stop)).RunAsync();
    }

    static async Task<int> InvokeAsync(ParseResult routed, TimeSpan? afterSignal, CancellationToken stop)
    {
        var running = routed.InvokeAsync(new() { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = afterSignal }, stop);
        if (afterSignal is null)
        {
            return await running;
        }
        // The handler of System.CommandLine blocks until the command has ended. These run before it, because they are newer.
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, _ => Interruption.Signal());
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, _ => Interruption.Signal());
        return await running;
    }

    /// <remarks>
    /// SIGHUP arrives when the terminal closes, or when a shell exits while one of its jobs is stopped. By default it would kill a node
    /// silently, with its leases still held. Under nohup it is ignored.
    /// </remarks>
    static void ShutDownOnHangup(PosixSignalContext signal)
    {
        signal.Cancel = CommandContext.HasHungUp = true;
        Console.Error.WriteLine(RestartSignal.IsExpected ? "spm: stopping for a restart (SIGHUP)"
            : "spm: the terminal or shell that started this program has closed (SIGHUP); shutting down cleanly. To keep it running, "
                + "start it as a service or with nohup.");
        ProcessIdentity.Own.Signal(Native.SIGTERM);
    }
}
