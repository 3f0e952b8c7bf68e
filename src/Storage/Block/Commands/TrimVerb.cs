using System.CommandLine;
using OvirtSpm.Api.Client;
using OvirtSpm.Node.Kinds;
using OvirtSpm.Node.Offline;
using OvirtSpm.Storage.Block.Kernel;
using OvirtSpm.Storage.Block.Offline;
using OvirtSpm.Terminal;

namespace OvirtSpm.Storage.Block.Commands;

/// <summary><c>spm domain trim</c>: has the SPM discard the free extents, one batch per request, or does so without a node.</summary>
static class TrimVerb
{
    public static Command Create()
    {
        var (lun, url, json) = (CommonOptions.Lun(), CommonOptions.Url(), CommonOptions.Json());
        var devices = CommonOptions.Devices(
            "location of the domain's other LUNs, if they are no longer at the path under which they were added");
        var sectorSize = CommonOptions.SectorSize();
        var wait = new Option<bool>("--wait") { Description = "without a node: wait until the hosts that have crashed are proven dead" };
        var command = new Command("trim", "Discard the pool's free space, so that a thin LUN can reclaim it.")
            { lun, url, devices, sectorSize, wait, json };
        command.SetAction(async (parsed, stop) =>
        {
            var asJson = parsed.GetValue(json);
            var all = await TerminalProgress.RunAsync("trimming", asJson, async progress =>
            {
                if (CommonOptions.Target(parsed, lun, url).Lun is not { } path)
                {
                    await using var node = CommonOptions.NodeAt(parsed, url, TimeSpan.FromMinutes(10));
                    return await TrimAsync(node, progress, stop);
                }
                DomainAddress.RefuseDirectory(path, "has no free space of its own: run fstrim on its file system");
                return await OfflineTrim.RunAsync(
                    () => LunAccess.OpenLun(path, readOnly: false, parsed.GetValue(sectorSize), devices: parsed.GetValue(devices)),
                    CommandPorts.Offline(), parsed.GetValue(wait), progress, stop);
            });
            if (all.NotDiscarded is [_, ..] unsupported)
            {
                throw Refusal.Unsupported($"the free space on {string.Join(", ", unsupported)} was not trimmed: no support for discard.");
            }
            Output.Print(asJson, all, $"trimmed {SizeText.Format(all.Bytes)}");
        });
        return command;
    }

    static async Task<TrimReply> TrimAsync(NodeClient node, IProgress<double> progress, CancellationToken stop)
    {
        var freeBytes = Math.Max(1, (await node.AskAsync(new GetDomainRequest(), null, stop)).FreeBytes);
        var all = new TrimReply(0, new TrimRequest(), []);
        while (all.Next is { } next)
        {
            stop.ThrowIfCancellationRequested();
            var batch = await TrimBatchAsync(node, next, stop);
            all = new TrimReply(all.Bytes + batch.Bytes, batch.Next, [.. all.NotDiscarded.Union(batch.NotDiscarded)]);
            progress.Report(Math.Min(1, (double)all.Bytes / freeBytes));
        }
        return all;
    }

    static async Task<TrimReply> TrimBatchAsync(NodeClient node, TrimRequest batch, CancellationToken stop)
    {
        try
        {
            return await node.AskAsync(batch, null, stop);
        }
        catch (Refusal failed) when (failed.Code is RefusalCode.Unavailable or RefusalCode.NotLeader or RefusalCode.OutcomeUnknown)
        {
            throw new Refusal(failed.Code,
                $"{failed.Message} If the array is full, no SPM can work: stop all nodes, and run 'spm domain trim --domain LUN'.");
        }
    }
}
