using System.CommandLine;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm volume merge</c> and <c>collapse</c>. QEMU performs the merge if a guest is running, and the SPM otherwise.</summary>
static class MergeVerbs
{
    static readonly Option<bool> pull = Pull();
    static readonly Option<string> speed = RunningGuest.Speed();

    public static Option[] Options => [pull, speed];

    public static Refusal PullNeedsGuest => Refusal.Conflict(
        "--pull needs the QEMU of a running guest. Omit it; 'spm volume create --from' creates a copy without parents.");

    public static Option<bool> Pull() => new("--pull")
    {
        Description = "with a running guest: merge the lower volume into the upper one instead; also works from a template, which is kept",
    };

    public static async Task<VolumeReply> RunAsync(IStoragePool pool, ParseResult parsed, VolumeChange change, bool asJson, CancellationToken stop)
    {
        var work = new GuestWork.Merge(null, parsed.GetValue(pull), RunningGuest.SpeedOf(parsed, speed), change.ExpectedGeneration) { Disks = [change.Volume] };
        var url = (pool as NodeClient)?.Address;
        if (await RunningGuest.TryChangeAsync(url, work, asJson, stop) is not { } merged)
        {
            return work.Pull ? throw PullNeedsGuest : await TerminalProgress.RunAsync("merging", asJson, progress => pool.AskAsync(change, progress));
        }
        while (change is VolumeChange.Collapse && merged.Parent is not null)
        {
            merged = await RunningGuest.TryChangeAsync(url, work with { Disks = [merged.Volume], ExpectedGeneration = null }, asJson, stop)
                ?? throw Refusal.Conflict(
                    $"the guest exited between two merges. 'spm volume collapse {Shell.Word(merged.Volume)}' completes the rest.");
        }
        return merged;
    }
}
