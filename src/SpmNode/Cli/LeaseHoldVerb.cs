using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using OvirtSpm.Coordination.UserLeases;
using OvirtSpm.Linux;
using OvirtSpm.Node.LeaseService;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm lease hold</c>: runs a command only while a lease is held.</summary>
static class LeaseHoldVerb
{
    /// <summary>Exit codes in the range that timeout(1) and env(1) use, above those that commands normally return.</summary>
    public const int Lost = 125, NotTaken = 124;

    static readonly TimeSpan ForEver = TimeSpan.FromDays(1000);

    const string Help = """
        Run a command only while a lease is held.

        The command runs in its own session, with SPM_LEASE_NAME and SPM_LEASE_VERSION (increases with each change of holder) set.
        If the lease cannot be renewed (T = 1 s for the host ids that commands use; each renewal is valid for 8 T = 8 s):
          5 T after the last renewal  SIGTERM to its process group
          7 T                         SIGKILL
          8 T + watchdog timeout      another host may acquire the lease
        The command is also killed if this program is killed or stopped. Processes it leaves behind hold the lease until they exit.
        Exit code: the command's own (128 + n: terminated by signal n) ·
        125 the lease was lost or could not be monitored, and the command was terminated ·
        124 the lease was not acquired, and the command never ran · 126, 127 the command cannot be executed, was not found.
        """;

    public static Command Create(Option<string> lun, Option<int?> sectorSize)
    {
        var name = LeaseVerbs.Name();
        var wait = new Option<string?>("--wait")
        {
            Description = "wait while another host holds the lease: indefinitely, or for this many seconds",
                Arity = ArgumentArity.ZeroOrOne,
        };
        var json = new Option<bool>("--json")
        {
            Description = "report lease events as JSON lines on stderr; stdout is left to the command",
        };
        var words = new Argument<string[]>("command") { Description = "after --: the program and its arguments", Arity = ArgumentArity.OneOrMore };
        var command = new Command("hold", Help) { lun, name, wait, sectorSize, json, words };
        command.SetAction(async (parsed, stop) =>
        {
            var timeout = ParseWait(parsed.GetResult(wait) is { Implicit: false }, parsed.GetValue(wait));
            var wanted = UserLeaseName.Checked(parsed.GetValue(name)!);
            var events = new HoldEvents(wanted, parsed.GetValue(json));
            return await GuardAsync(
                started => RunAsync(
                    DomainAddress.FullName(parsed.Location(lun)!), parsed.GetValue(sectorSize), wanted, timeout, parsed.GetValue(words)!,
                    events, started, stop),
                events.Report);
        });
        return command.In(DomainScope.Storage);
    }

    /// <summary>Maps a failure to an exit code that shows whether the command may have run.</summary>
    /// <param name="run">Receives a callback, which it must call once the command has started.</param>
    internal static async Task<int> GuardAsync(Func<Action, Task<int>> run, Action<string, string> report)
    {
        var started = false;
        try
        {
            return await run(() => started = true);
        }
        catch (Exception failed) when (failed is Refusal or IOException or OperationCanceledException)
        {
            report(started ? "failed" : "not-taken",
                failed is OperationCanceledException && !started ? "interrupted before the lease was acquired" : failed.Message);
            return started ? Lost : NotTaken;
        }
    }

    static async Task<int> RunAsync(
        string path, int? sectorSize, string name, TimeSpan timeout, string[] words, HoldEvents events, Action started,
        CancellationToken stop)
    {
        await using var lease = await StorageKinds.Shared(path, sectorSize)
            .TakeLeaseAsync(name, timeout, note => events.Report("waiting", note), stop);
        events.Note("held", lease.Version);
        var (place, offset, length) = lease.HeirsRange;
        int? code;
        using (var command = HeldCommand.Start(words, lease, () => new InheritedLock(place, offset, length), lease.HasHeirs, started))
        {
            code = await new HoldSupervision(lease, command, ThisHost.BootClock, why => events.Report("losing", why)).RunAsync(stop);
        }
        // R8: no process is using the lease any more. Release it even after a loss: if the deadline has not passed, that saves other hosts
        // the wait. Release it before printing, because a full pipe would block.
        var kept = await lease.ReleaseAsync();
        if (code is null)
        {
            events.Report("lost", "the lease was lost and the command was terminated");
        }
        if (kept is { } why)
        {
            events.Report("not-released", why);
        }
        else
        {
            events.Note("released", lease.Version);
        }
        return code ?? Lost;
    }

    static TimeSpan ParseWait(bool asked, string? seconds)
    {
        if (!asked)
        {
            return TimeSpan.Zero;
        }
        if (string.IsNullOrEmpty(seconds))
        {
            return ForEver;
        }
        return double.TryParse(seconds.TrimEnd('s'), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number) && number is > 0 and < 86400 * 1000.0
            ? TimeSpan.FromSeconds(number)
            : throw Refusal.Invalid($"'--wait {seconds}': specify a number of seconds, or no value to wait indefinitely.");
    }

    sealed class HoldEvents(string name, bool asJson)
    {
        /// <summary>Reports an event in both text and JSON mode.</summary>
        public void Report(string what, string text)
        {
            if (asJson)
            {
                Write(new { lease = name, @event = what, text });
            }
            else
            {
                Console.Error.WriteLine($"spm: {text}");
            }
        }

        /// <summary>Reports a routine event, in JSON mode only.</summary>
        public void Note(string what, ulong version)
        {
            if (asJson)
            {
                Write(new { lease = name, @event = what, version });
            }
        }

        static void Write<T>(T line) => Console.Error.WriteLine(JsonSerializer.Serialize(line, WireJson.Options));
    }
}
