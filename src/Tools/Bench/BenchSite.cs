namespace OvirtSpm.Tools.Bench;

/// <summary>Three real nodes in a <see cref="SitePool"/>, on storage that delays and counts their requests.</summary>
sealed class BenchSite : IDisposable
{
    readonly List<NodeProcess> nodes = [];
    FuseLuns? storage;

    BenchSite(RunDirectory run) => (Run, Children) = (run, new ChildProcesses(run));

    public RunDirectory Run { get; }

    public ChildProcesses Children { get; }

    public LunTraffic Traffic { get; } = new();

    public SitePool Pool { get; private set; } = null!;

    public FuseLuns Storage => storage!;

    /// <summary>The path at which the LUN has its latency.</summary>
    public string Lun => Path.Combine(Run.At(RunDirectory.MountPoint), Path.GetFileName(Pool.Lun));

    public IReadOnlyList<NodeProcess> Nodes => nodes;

    public NodeProcess Spm { get; private set; } = null!;

    public IReadOnlyList<NodeProcess> Followers => nodes.FindAll(node => node != Spm);

    /// <inheritdoc cref="SitePool.CreateAsync" path="/param"/>
    public static async Task<BenchSite> StartAsync(
        int guests, int segments, TimeSpan latency, Action<string> progress, CancellationToken stop)
    {
        if (!Environment.IsPrivilegedProcess || !File.Exists("/dev/fuse"))
        {
            throw Refusal.Unavailable("this benchmark needs root and /dev/fuse, with which it adds latency to the storage.");
        }
        Leftovers.Remove(progress);
        var site = new BenchSite(RunDirectory.Create(null, neededBytes: 2L << 30));
        try
        {
            progress($"ageing a pool with {guests} guests");
            site.Pool = await SitePool.CreateAsync(site.Run, site.Children, guests, segments, stop);
            progress("starting three nodes");
            await site.StartNodesAsync(stop);
            site.Storage.Latency = latency;
            return site;
        }
        catch
        {
            site.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        nodes.ForEach(node => node.Dispose());
        Children.Dispose();
        storage?.Dispose();
        Run.Dispose();
    }

    async Task StartNodesAsync(CancellationToken stop)
    {
        storage = new FuseLuns(Run.At(RunDirectory.MountPoint), [Pool.Lun], Traffic.Serve, isAsync: true);
        nodes.AddRange(await Task.WhenAll(Enumerable.Range(1, 3).Select(id => NodeProcess.StartAsync(Children, Run, Lun, id, stop))));
        Spm = await BenchDomain.WaitForLeaderAsync(nodes, stop);
    }
}
