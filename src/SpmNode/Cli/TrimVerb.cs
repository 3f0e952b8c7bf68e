using System.CommandLine;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm domain trim</c>: has the SPM discard the free extents, one batch per request.</summary>
static class TrimVerb
{
    public static Command Create()
    {
        var (url, json) = (CommonOptions.Url(), CommonOptions.Json());
        var command = new Command("trim", "Discard the pool's free space, so that a thin LUN can reclaim it.") { url, json };
        command.SetAction(async (parsed, stop) =>
        {
            await using var node = CommonOptions.NodeAt(parsed, url, TimeSpan.FromMinutes(10));
            var asJson = parsed.GetValue(json);
            var all = await TerminalProgress.RunAsync("trimming", asJson, progress => TrimAsync(node, progress, stop));
            if (all.NotDiscarded is [_, ..] devices)
            {
                throw Refusal.Unsupported($"the free space on {string.Join(", ", devices)} was not trimmed: no support for discard.");
            }
            Output.Print(asJson, all, $"trimmed {SizeText.Format(all.Bytes)}");
        });
        return command.In(DomainScope.Home);
    }

    static async Task<TrimReply> TrimAsync(NodeClient node, IProgress<double> progress, CancellationToken stop)
    {
        var freeBytes = Math.Max(1, (await node.AskAsync(new GetDomainRequest(), null, stop)).FreeBytes);
        var all = new TrimReply(0, new TrimRequest(), []);
        while (all.Next is { } next)
        {
            stop.ThrowIfCancellationRequested();
            var batch = await node.AskAsync(next, null, stop);
            all = new TrimReply(all.Bytes + batch.Bytes, batch.Next, [.. all.NotDiscarded.Union(batch.NotDiscarded)]);
            progress.Report(Math.Min(1, (double)all.Bytes / freeBytes));
        }
        return all;
    }
}
