using System.CommandLine;
using System.CommandLine.Invocation;
using System.Text.Json;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>Adds <c>changed</c> to the JSON of a command whose reply does not show it, by comparing a state before and after.</summary>
static class ChangeReports
{
    /// <summary>Reads what a command can change. Null means that the command changes something each time.</summary>
    public delegate Task<object?> ReadState(ParseResult parsed, IStoragePool pool);

    public static Command ReportsChangeOf(this Command command, ReadState read)
    {
        var action = (AsynchronousCommandLineAction)command.Action!;
        command.SetAction(async (parsed, stop) =>
        {
            if (!parsed.GetValue(OptionOf<bool>(parsed, "--json")!))
            {
                return await action.InvokeAsync(parsed, stop);
            }
            var before = await TryReadAsync(parsed, read);
            stop.ThrowIfCancellationRequested();
            var outer = CollectedOutput.Current;
            var output = CollectedOutput.Current = new();
            var exitCode = await action.InvokeAsync(parsed, stop);
            CollectedOutput.Current = outer;
            if (output.Json is { } reply)
            {
                Output.WriteChange(reply, changed: before is null || before != await TryReadAsync(parsed, read));
            }
            return exitCode;
        });
        return command;
    }

    /// <summary>The attributes of a volume. Its allocation is left out, because a running guest changes that.</summary>
    public static ReadState Volume(Argument<string> name) => Volume(name, volume => volume with
    {
        AllocatedBytes = 0, OwnBytes = null, Growth = null, ActiveOn = [], ActiveHosts = null, Problems = [],
    });

    public static ReadState Allocation(Argument<string> name) => Volume(name, volume => $"{(volume.AllocatedBytes, volume.MaximumBytes)}");

    public static ReadState Activations(Argument<string> name) => Volume(name, volume => volume.ActiveOn);

    /// <summary>Without a UUID, each run of the command creates another volume.</summary>
    public static ReadState NewVolume(Option<string> uuid) => async (parsed, pool) =>
    {
        if (parsed.GetValue(uuid) is not { } given)
        {
            return null;
        }
        var volume = await pool.AskAsync(new GetVolumeRequest(given));
        return $"{(volume.State, volume.Role)}";
    };

    static ReadState Volume(Argument<string> name, Func<VolumeReply, object> part) =>
        async (parsed, pool) => part(await pool.AskAsync(new GetVolumeRequest(parsed.GetValue(name)!)));

    /// <returns>Null if the state is unknown, which counts as a change. The command itself reports what is wrong.</returns>
    static async Task<string?> TryReadAsync(ParseResult parsed, ReadState read)
    {
        try
        {
            await using var pool = Open(parsed);
            return await read(parsed, pool) is { } state ? JsonSerializer.Serialize(state, GeneratedJson.Of<object>()) : null;
        }
        catch (Refusal absent) when (absent.Reason == GetVolumeRequest.NoMatch)
        {
            return "absent";
        }
        catch (Exception unreadable) when (Defects.IsExpected(unreadable))
        {
            return null;
        }
    }

    static IStoragePool Open(ParseResult parsed)
    {
        if (parsed.Location(OptionOf<string>(parsed, "--domain")!) is { } place)
        {
            var sectorSize = OptionOf<int?>(parsed, "--sector-size") is { } size ? parsed.GetValue(size) : null;
            return StorageKinds.Find(place, sectorSize).OpenReader();
        }
        var host = OptionOf<string>(parsed, "--on") is { } on ? parsed.GetValue(on) : null;
        return CommonOptions.NodeAt(parsed, OptionOf<string>(parsed, "--url")!).Toward(host);
    }

    static Option<T>? OptionOf<T>(ParseResult parsed, string name) => (Option<T>?)TypedCommand.OptionOf(parsed.CommandResult.Command, name);
}
