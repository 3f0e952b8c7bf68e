using System.Diagnostics;
using static OvirtSpm.Tools.Bench.Timing;

namespace OvirtSpm.Tools.Bench;

/// <param name="Idle">For how long the requests of an idle host are counted.</param>
sealed record SitePlan(int Guests, int Segments, TimeSpan Latency, TimeSpan Idle);

/// <summary>Measures three real nodes in an old pool with many registered guests, on storage with latency.</summary>
/// <remarks>One node is the SPM. Disks grow on the second, and the third attaches disks and lists the guests.</remarks>
sealed class SiteBench(SitePlan plan, SitePool pool, FuseLuns storage, LunTraffic traffic, Action<string> progress, CancellationToken stop)
{
    const int Writers = 64, BusyWriters = 8, Storm = 20, Warmups = 10, SingleExtends = 40, ExtendsPerWriter = 10, Rounds = 5;

    static readonly TimeSpan SlowLatency = TimeSpan.FromMilliseconds(10);

    readonly List<PoolFigure> figures = [];
    bool isFragmented = plan.Segments > 0;

    public static async Task<IReadOnlyList<PoolFigure>> RunAsync(SitePlan plan, Action<string> progress, CancellationToken stop)
    {
        using var site = await BenchSite.StartAsync(plan.Guests, plan.Segments, plan.Latency, progress, stop);
        var bench = new SiteBench(plan, site.Pool, site.Storage, site.Traffic, progress, stop);
        await bench.MeasureNodesAsync(site.Spm, busy: site.Followers[0], observer: site.Followers[1]);
        // lvm2 takes no lease, so it may change the group only when no node runs.
        await Task.WhenAll(site.Nodes.Select(node => node.Process.EndAsync(TimeSpan.FromSeconds(20))));
        await bench.MeasureLvmAsync(site.Lun);
        return bench.figures;
    }

    async Task MeasureNodesAsync(NodeProcess spm, NodeProcess busy, NodeProcess observer)
    {
        await MeasureListAsync(observer);
        await MeasureIdleAsync(observer);
        var growing = pool.Disks.Take(Math.Min(Writers, plan.Guests / 2));
        var writers = await Task.WhenAll(growing.Select(volume => GrowingDisk.OpenAsync(busy, volume, stop)));
        if (isFragmented)
        {
            await MeasureExtendsAsync(writers);
            await MeasureAttachmentsAsync(observer, writers);
        }
        Add("memory of the SPM", IdleBench.Cost(spm).Memory >> 20, "MiB");
        Add("memory of another node", Math.Max(IdleBench.Cost(busy).Memory, IdleBench.Cost(observer).Memory) >> 20, "MiB");

        // lvm2 is very slow with tens of thousands of segments, so it is compared in the pool without them.
        await Task.WhenAll(pool.Fragmented.Select(volume => spm.Api.AskAsync(new DeleteVolumeRequest(volume)))).WaitAsync(stop);
        isFragmented = false;
        Add($"segments per extent at {AgedDisks.Level:0 %} full", pool.SegmentsPerExtent, "");
        await MeasureExtendsAsync(writers);
        await MeasureAttachmentsAsync(observer, writers);
        await RequireExtendsAsync(busy, writers.Sum(writer => writer.Writes));
        await Task.WhenAll(writers.Select(writer => writer.DisposeAsync().AsTask()));
    }

    /// <summary>A node keeps the records that it has read, so only its first list reads all of them.</summary>
    async Task MeasureListAsync(NodeProcess node)
    {
        progress("listing the guests");
        storage.Latency = SlowLatency;
        Add("list the guests, the first time", await MillisecondsAsync(ListAsync), "ms");
        Add("list the guests", Percentile.Of(await MillisecondsAsync(Rounds, ListAsync), 0.5)!.Value, "ms");
        storage.Latency = plan.Latency;

        async Task ListAsync()
        {
            var intact = (await node.Api.DefinitionsAsync().WaitAsync(stop)).Count(guest => guest.State == DefinitionReply.Stopped);
            if (intact != plan.Guests)
            {
                throw Refusal.Unavailable($"{node.Name} listed {intact} of {plan.Guests} guests.");
            }
        }
    }

    /// <summary>After a list, a node maintains the guests' files, as every host with libvirt does.</summary>
    async Task MeasureIdleAsync(NodeProcess node)
    {
        progress($"an idle host, for {plan.Idle.TotalSeconds:0} s");
        var before = traffic.Of(node);
        var seconds = await MillisecondsAsync(() => Task.Delay(plan.Idle, stop)) / 1000;
        Add("storage requests of an idle host", (traffic.Of(node).Requests - before.Requests) / seconds, "per second");
    }

    async Task MeasureExtendsAsync(GrowingDisk[] writers)
    {
        progress("extends");
        await MillisecondsAsync(Warmups, () => writers[0].GrowAsync(stop));
        AddSpread("a write that waits for an extend", await MillisecondsAsync(SingleExtends, () => writers[0].GrowAsync(stop)));
        var began = Stopwatch.GetTimestamp();
        var times = await Task.WhenAll(writers.Select(writer => MillisecondsAsync(ExtendsPerWriter, () => writer.GrowAsync(stop))));
        var perSecond = writers.Length * ExtendsPerWriter / Stopwatch.GetElapsedTime(began).TotalSeconds;
        AddSpread($"the same with {writers.Length} writers", [.. times.SelectMany(own => own)]);
        Add($"extends of {writers.Length} writers", perSecond, "per second");
    }

    async Task MeasureAttachmentsAsync(NodeProcess node, GrowingDisk[] writers)
    {
        progress("attachments");
        var disks = pool.Disks.TakeLast(Math.Min(Storm, plan.Guests / 2)).ToList();
        await AttachAsync(node, disks[..1]);
        await MeasureAttachmentAsync(node, disks[0], "a quiet pool");
        var measuring = MeasureBusyAsync();
        await Task.WhenAll(writers.Take(BusyWriters).Select(GrowMeanwhileAsync).Append(measuring));

        async Task MeasureBusyAsync()
        {
            await MeasureAttachmentAsync(node, disks[0], "a busy pool");
            var (milliseconds, mebibytes) = await AttachAsync(node, disks);
            Add($"{disks.Count} simultaneous attachments in a busy pool", milliseconds, "ms");
            Add($"{disks.Count} simultaneous attachments in a busy pool read", mebibytes, "MiB");
        }

        async Task GrowMeanwhileAsync(GrowingDisk writer)
        {
            while (!measuring.IsCompleted)
            {
                await writer.GrowAsync(stop);
            }
        }
    }

    async Task MeasureAttachmentAsync(NodeProcess node, string disk, string state)
    {
        List<(double Milliseconds, double Mebibytes)> costs = [];
        while (costs.Count < Rounds)
        {
            costs.Add(await AttachAsync(node, [disk]));
        }
        Add($"an attachment in {state}", Percentile.Of(costs.ConvertAll(cost => cost.Milliseconds), 0.5)!.Value, "ms");
        Add($"an attachment in {state} reads", Percentile.Of(costs.ConvertAll(cost => cost.Mebibytes), 0.5)!.Value, "MiB");
    }

    /// <summary>Attaches the disks simultaneously, and then detaches them, which is not measured.</summary>
    async Task<(double Milliseconds, double Mebibytes)> AttachAsync(NodeProcess node, List<string> disks)
    {
        var before = traffic.Of(node);
        var milliseconds = await MillisecondsAsync(
            () => Task.WhenAll(disks.Select(disk => node.Api.AttachAsync(disk, new AttachRequest()))).WaitAsync(stop));
        var bytes = traffic.Of(node).BytesRead - before.BytesRead;
        await Task.WhenAll(disks.Select(node.Api.DetachAsync)).WaitAsync(stop);
        return (milliseconds, bytes / (double)(1 << 20));
    }

    /// <summary>A write that fitted into its volume would make the extends look faster.</summary>
    async Task RequireExtendsAsync(NodeProcess node, int writes)
    {
        var held = (await NodeFigures.ReadAsync(node, stop))["spm_nbd_held_writes_total{outcome=\"grown\"}"];
        if (held != writes)
        {
            throw Refusal.Unavailable($"only {held} of {writes} writes waited for an extend, so their times are not reported.");
        }
    }

    async Task MeasureLvmAsync(string lun)
    {
        progress("lvextend");
        using var stock = await StockLvm.AttachAsync(lun);
        var volume = $"{pool.Group}/{pool.Disks[0]}";
        // The first call loads lvm2's own files.
        await stock.ExtendAsync(volume);
        var times = await MillisecondsAsync(Rounds, () => stock.ExtendAsync(volume));
        AddSpread("lvextend", times);
        Add("calls of lvextend", 1000 / times.Average(), "per second");
    }

    void AddSpread(string what, List<double> milliseconds)
    {
        Add($"{what}, median", Percentile.Of(milliseconds, 0.5)!.Value, "ms");
        Add($"{what}, slowest", milliseconds.Max(), "ms");
    }

    void Add(string what, double value, string unit)
    {
        var state = $"{(isFragmented ? "fragmented" : "aged")}, {storage.Latency.TotalMilliseconds} ms";
        figures.Add(new(state, what, Math.Round(value, value < 1 ? 3 : 1), unit));
    }
}
