using System.CommandLine;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>--if-absent</c>: lets a script repeat a command that creates a disk or a template.</summary>
static class IfAbsent
{
    public static Option<bool> Option { get; } = new("--if-absent")
    {
        Description = "succeed without a change if a complete one of this name exists; its content and size are not compared",
    };

    /// <returns>The name that must exist at most once; null without the option.</returns>
    public static string? NameOf(ParseResult parsed, string? name)
    {
        if (!parsed.GetValue(Option))
        {
            return null;
        }
        return string.IsNullOrWhiteSpace(name) ? throw Refusal.Invalid("--if-absent needs a name. Specify one with --name.") : name.Trim();
    }

    public static bool IsDisk(VolumeReply volume) => volume is { Part: VolumePart.Top, State: "ready" };

    /// <param name="source">The address from which the command would add the template.</param>
    public static bool IsTemplate(VolumeReply volume, string source)
    {
        if (volume is not { Role: "template", State: not "damaged" })
        {
            return false;
        }
        if (volume.From is not { Fetched: false } origin)
        {
            return volume.State == "ready";
        }
        // Local storage fetches a template later, but an interrupted download of a tree has left a temporary file as its source.
        return origin.Format != "tree" || origin.Uri == source;
    }

    /// <summary>Prints the volume of that name, if the option is given and such a volume is complete.</summary>
    /// <returns>True if the command has nothing to do.</returns>
    public static async Task<bool> ReportPresentAsync(
        ParseResult parsed, string? typed, Func<IStoragePool> open, Func<VolumeReply, bool> isComplete, bool asJson)
    {
        if (NameOf(parsed, typed) is not { } name)
        {
            return false;
        }
        await using var pool = open();
        var found = (await pool.AskAsync(new ListVolumesRequest())).Where(volume => volume.Alias == name && isComplete(volume)).ToList();
        if (found is [])
        {
            return false;
        }
        // The pool knows which of several namesakes the name refers to, or refuses it as ambiguous.
        var present = found is [var only] ? only : await pool.AskAsync(new GetVolumeRequest(name));
        if (!isComplete(present))
        {
            return false;
        }
        Output.PrintChange(asJson, present, changed: false, PlainText.Line($"'{name}' already exists; nothing was changed"));
        if (!asJson && Console.IsOutputRedirected)
        {
            VolumeOutput.PrintOne(present, asJson: false);
        }
        return true;
    }
}
