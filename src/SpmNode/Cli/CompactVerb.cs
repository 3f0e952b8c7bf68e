using System.CommandLine;
using OvirtSpm.Formats.Volume;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>
/// <c>spm volume compact</c>: takes a snapshot and pulls it into the new top volume, which receives only the clusters in use.
/// </summary>
static class CompactVerb
{
    const string Snapshot = SnapshotLabel.Compaction;

    public static Command Create()
    {
        var disk = new Argument<string>("disk") { Description = "UUID, unique UUID prefix, or alias" };
        var (url, speed, json) = (CommonOptions.Url(), RunningGuest.Speed(), CommonOptions.Json());
        var command = new Command("compact", "Return the space that a guest has discarded to the pool.")
            { disk, speed, url, json };
        command.SetAction(async (parsed, stop) =>
        {
            var (asJson, rate) = (parsed.GetValue(json), RunningGuest.SpeedOf(parsed, speed));
            await using var node = CommonOptions.NodeAt(parsed, url, TimeSpan.FromSeconds(20));
            var (beforeBytes, after) = await CompactAsync(node, parsed.GetValue(disk)!, rate, asJson, stop);
            Output.Print(asJson, after, PlainText.Line($"compacted '{after.Alias ?? after.Volume}' from {SizeText.Format(beforeBytes)} "
                + $"to {SizeText.Format(after.AllocatedBytes)}"));
        });
        return command.In(DomainScope.Of(disk));
    }

    static async Task<(long BeforeBytes, VolumeReply After)> CompactAsync(
        NodeClient node, string disk, long rate, bool asJson, CancellationToken stop)
    {
        var top = await node.AskAsync(new GetVolumeRequest(disk), null, stop);
        if (top.Format != "cow")
        {
            throw Refusal.Unsupported($"volume {top.Volume} is {top.Format}; only thin (cow) volumes can be compacted.");
        }
        var snapshots = (await node.AskAsync(new ListSnapshotsRequest(top.Volume), null, stop)).Snapshots;
        // An interrupted run has taken its snapshot already.
        var left = snapshots.FirstOrDefault(one => one.Name == Snapshot);
        var above = left is not null ? top
            : await RunAsync(top, new GuestWork.Snapshot(Snapshot, "off"), new VolumeChange.CreateSnapshot(Snapshot));
        try
        {
            var after = await RunAsync(above, new GuestWork.Merge(Snapshot, Pull: true, rate), new VolumeChange.Pull(Snapshot));
            return (top.AllocatedBytes + (left?.AllocatedBytes ?? 0), after);
        }
        catch (Exception stopped) when (stopped is WorkCancelledException or Refusal { Code: RefusalCode.NoSpace })
        {
            var message = $"{stopped.Message} The disk is intact. Continue with 'spm volume compact {above.Volume}', or release the "
                + $"partial copy with 'spm snapshot delete {above.Volume} {Snapshot}'.";
            throw stopped is Refusal ? Refusal.NoSpace(message) : new WorkCancelledException(message);
        }

        async Task<VolumeReply> RunAsync(VolumeReply on, GuestWork running, VolumeChange stopped)
        {
            if (await RunningGuest.TryChangeAsync(node.Address, running with { Disks = [on.Volume] }, asJson, stop) is { } done)
            {
                return done;
            }
            await EarlierSpm.RefuseAsync(node, "compacts only the disks of running guests");
            var change = stopped with { Volume = on.Volume, Request = new RequestIds(0, Guid.NewGuid()).Next() };
            return await TerminalProgress.RunAsync("compacting", asJson, progress => node.AskAsync(change, progress));
        }
    }
}
