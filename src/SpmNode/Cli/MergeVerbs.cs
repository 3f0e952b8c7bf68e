using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm volume merge</c> and <c>collapse</c>.</summary>
static class MergeVerbs
{
    static readonly Option<bool> pull = Pull();
    static readonly Option<string> speed = LiveOptions.Speed();
    static readonly Option<bool> drop = LiveOptions.Drop();

    public static Option[] Options => [pull, speed, drop];

    public static Option<bool> Pull() => new("--pull")
    {
        Description = "with a running guest: merge the lower volume into the upper one instead; also works from a template, which is kept",
    };

    public static async Task<VolumeReply> RunAsync(
        IStoragePool pool, ParseResult parsed, VolumeChange change, bool asJson, CancellationToken stop)
    {
        await CommandContext.CheckGuestsAsync((pool as NodeClient)?.Address, change.Volume);
        change = change switch
        {
            VolumeChange.Merge merge => merge with { DropInternalSnapshots = LiveOptions.DropOf(parsed, drop) },
            VolumeChange.Collapse collapse => collapse with { DropInternalSnapshots = LiveOptions.DropOf(parsed, drop) },
            _ => change,
        };
        return await CommandContext.RunAsync("merging", asJson, stop, context =>
            new VolumeMerge(context, pool).RunAsync(change, parsed.GetValue(pull), LiveOptions.SpeedOf(parsed, speed)));
    }
}
