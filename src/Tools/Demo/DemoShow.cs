using OvirtSpm.Leases;

namespace OvirtSpm.Tools.Demo;

/// <summary>The steps of one demo run, from the empty LUN to the final verification.</summary>
sealed class DemoShow(DemoOptions options, IDemoView view, DemoBoard board, RunDirectory run, ChildProcesses children)
{
    /// <summary>Covers 1 GiB for each of two guests, their qcow2 metadata, and the initial contents of the special volumes.</summary>
    public const long NeededBytes = 3L << 30;

    const long LunBytes = 24L << 30, VirtualBytes = 8L << 30;

    /// <summary>The SPM is killed after this fraction of the writing time.</summary>
    const double KillAfter = 1.0 / 3;

    /// <summary>
    /// Observing the last renewal, 3 s of silence and the takeover need up to 6 s. The rest is for running all hosts on one machine.
    /// </summary>
    const double QuickBoundSeconds = 10;

    static readonly LeaseTiming Demo = new(TimeSpan.FromSeconds(1), TimeSpan.Zero), Usual = new(TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(60));

    static readonly TimeSpan WritingTimeout = TimeSpan.FromMinutes(3);

    readonly List<string> broken = [];

    public async Task<(DemoSummary Summary, IReadOnlyList<string> Broken)> RunAsync(CancellationToken stop)
    {
        ExplainTimeouts();
        string[] settings = options.IsQuick ? ["--takeover", "quick"] : ["--io-timeout", "1", "--watchdog-timeout", "0"];
        var lun = await new DemoDomain(options, view, run, children).CreateAsync(LunBytes, settings, stop);
        using var watching = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var nodes = await Task.WhenAll(
            Enumerable.Range(1, options.Hosts).Select(id => NodeProcess.StartAsync(children, run, lun, id, stop)));
        var cluster = new ClusterWatch(nodes);
        board.Cluster = cluster;
        var watch = cluster.RunAsync(watching.Token);
        List<DemoGuest> guests = [];
        try
        {
            await cluster.WaitForElectionAsync(stop);
            view.Report($"{cluster.Leader!.Name} is the SPM, epoch {cluster.StatusOf(cluster.Leader)!.Epoch}");
            var bound = options.IsQuick ? QuickBoundSeconds : cluster.StatusOf(cluster.Leader)!.FailoverBoundSeconds;
            var killAfter = options.Writing * KillAfter;
            // Even with a short --seconds, the guests must still be writing when the next SPM takes over.
            var paced = TimeSpan.FromSeconds(Math.Max(options.Writing.TotalSeconds, killAfter.TotalSeconds + bound + 3));
            await StartGuestsAsync(cluster, WritePlan.Demo(paced), guests, stop);

            var failover = await WriteThroughFailoverAsync(cluster, guests, killAfter, paced, stop);
            await cluster.PollAsync(stop);
            foreach (var guest in guests)
            {
                ReportWrites(cluster, guest);
                await guest.ShutDownAsync(stop);
            }
            await cluster.PollAsync(stop);
            var history = await cluster.Alive.First().Api.AskAsync(new EventsRequest()).WaitAsync(stop);
            await watching.CancelAsync();
            await watch;
            view.Report("guests are stopped; verifying the storage with independent tools");
            var (verified, skipped) = await new DemoVerifier(children, run, cluster, lun, view, broken).RunAsync(guests, stop);
            return (Summarise(cluster, guests, failover, verified, skipped) with { History = history }, broken);
        }
        finally
        {
            await watching.CancelAsync();
            foreach (var guest in guests)
            {
                await guest.DisposeAsync();
            }
            foreach (var node in nodes)
            {
                node.Dispose();
            }
        }
    }

    void ReportWrites(ClusterWatch cluster, DemoGuest guest)
    {
        var disk = cluster.GuestsOf(guest.Host).FirstOrDefault(reply => reply.Name == guest.Name)?.Disks.FirstOrDefault();
        var growth = disk is { Extends: > 0 } ? $"; its disk was extended {disk.Extends} times, to {disk.AllocatedBytes >> 20} MiB" : "";
        view.Report($"{guest.Name} wrote {guest.Writer.WrittenBytes >> 20} MiB{growth}");
    }

    void ExplainTimeouts()
    {
        if (options.IsQuick)
        {
            view.Report("the settings of 'spm init': a silent SPM is deposed within seconds, and the guests use their headroom meanwhile");
            view.Report($"the nodes take {2 * Usual.IoTimeout.TotalSeconds:0} s to acquire their host ids");
            return;
        }
        view.Report($"demo timeouts: io timeout 1 s, no watchdog: a dead SPM is replaced within {Demo.FailoverBound.TotalSeconds:0.#} "
            + $"s{(options.OnFiles ? "" : ", UNSAFE for data that matters")}");
        view.Report(options.OnFiles ? "the default for a pool in a directory is 10 s: failover then takes up to "
            + $"{new LeaseTiming(Usual.IoTimeout, TimeSpan.Zero).FailoverBound.TotalSeconds:0.#} s, and guests are not affected"
            : $"the defaults for a pool are 10 s and a 60 s watchdog: failover then takes up to {Usual.FailoverBound.TotalSeconds:0.#} s, "
                + "and guests that need space meanwhile are paused, unless the pool has quick takeover, as after 'spm init'");
    }

    async Task StartGuestsAsync(ClusterWatch cluster, WritePlan plan, List<DemoGuest> guests, CancellationToken stop)
    {
        var followers = cluster.Nodes.Where(node => node != cluster.Leader).Take(2).ToArray();
        foreach (var number in new[] { 1, 2 })
        {
            var host = followers[(number - 1) % followers.Length];
            guests.Add(await DemoGuest.StartAsync(children, run, host, $"guest{number}", VirtualBytes, plan, stop));
            board.Guests = [.. guests];
            view.Report($"guest{number} runs on {host.Name}: a thin disk of {VirtualBytes >> 30} GiB in a real QEMU");
        }
    }

    async Task<Failover> WriteThroughFailoverAsync(
        ClusterWatch cluster, IReadOnlyList<DemoGuest> guests, TimeSpan killAfter, TimeSpan paced, CancellationToken stop)
    {
        using var writing = CancellationTokenSource.CreateLinkedTokenSource(stop);
        writing.CancelAfter(paced + WritingTimeout);
        var recovered = new TaskCompletionSource();
        var writers = guests.Select(guest => guest.Writer.RunAsync(recovered.Task, writing.Token)).ToArray();
        try
        {
            await Task.Delay(killAfter, stop);
            view.Report($"killing the SPM, {cluster.Leader?.Name} (SIGKILL); the guests keep writing");
            var failover = await Failover.RunAsync(cluster, board, stop);
            failover = options.IsQuick && failover.Successor is not null ? failover with { BoundSeconds = QuickBoundSeconds } : failover;
            if (failover.Successor is not { } successor)
            {
                throw Refusal.Unavailable(
                    $"no host took over from {failover.Killed.Name} within three times the bound of {failover.BoundSeconds:0.0} s; "
                    + "--keep DIR keeps the logs.");
            }
            view.Report($"{successor.Name} is the SPM after {failover.Seconds:0.00} s");
            recovered.SetResult();
            await Task.WhenAll(writers);
            return failover;
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            throw Refusal.Unavailable("the guests did not finish writing their data: "
                + string.Join(", ", guests.Select(guest => $"{guest.Name} {guest.Writer.WrittenBytes >> 20} MiB {guest.Writer.FirstError}")));
        }
        finally
        {
            await writing.CancelAsync();
            await Task.WhenAll(writers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    DemoSummary Summarise(
        ClusterWatch cluster, IReadOnlyList<DemoGuest> guests, Failover failover,
        IReadOnlyList<VerifiedFact> verified, IReadOnlyList<VerifiedFact> skipped)
    {
        var (usual, overlapping) = cluster.Extends.Split(failover.KilledAt, failover.RecoveredAt ?? cluster.Elapsed);
        var statuses = cluster.Nodes.Select(cluster.StatusOf).OfType<StatusReply>().ToList();
        var (commits, requests) = (statuses.Sum(status => status.Commits), statuses.Sum(status => status.CommittedRequests));
        broken.AddRange(guests.Where(guest => guest.Writer.FirstError is not null).Select(guest => $"{guest.Name}: {guest.Writer.FirstError}"));
        return new(
            options.Hosts,
            cluster.Extends.Count,
            overlapping.Count,
            Percentile.Of(usual, 0.5),
            Percentile.Of(usual, 1),
            guests.Sum(guest => guest.Writer.Errors),
            Math.Round(guests.Max(guest => guest.Writer.SlowestMilliseconds), 1),
            failover.Seconds,
            failover.BoundSeconds,
            commits,
            commits == 0 ? 0 : Math.Round((double)requests / commits, 3),
            verified,
            skipped.Count == 0 ? null : skipped,
            Kind: options.OnFiles ? "file" : null);
    }
}
