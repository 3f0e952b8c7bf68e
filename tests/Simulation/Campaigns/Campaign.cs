using OvirtSpm.Simulation.Pool;

namespace OvirtSpm.Simulation.Campaigns;

/// <summary>Many seeds, one world per thread at a time, until all are done, one fails or the caller stops them.</summary>
internal sealed class Campaign(
    ulong firstSeed, int seeds, int hosts = 3, bool cuts = false, bool quick = false, bool uploads = false, bool reverts = false,
    bool wrongFences = false)
{
    private readonly Lock guard = new();
    private long next = -1;

    public int Done { get; private set; }

    public TimeSpan VirtualTime { get; private set; }

    public long Events { get; private set; }

    public SortedDictionary<string, int> SeedsWith { get; } = new(StringComparer.Ordinal);

    /// <summary>The lowest seed that failed, and the checker's words.</summary>
    public (ulong Seed, string Verdict)? Failure { get; private set; }

    public void Run(int threads, CancellationToken stop = default)
    {
        var workers = Enumerable.Range(0, threads).Select(_ => new Thread(() => Work(stop), maxStackSize: 16 << 20)).ToList();
        workers.ForEach(worker => worker.Start());
        workers.ForEach(worker => worker.Join());
    }

    private void Work(CancellationToken stop)
    {
        while (Interlocked.Increment(ref next) is var index && index < seeds && Failure is null && !stop.IsCancellationRequested)
        {
            var seed = firstSeed + (ulong)index;
            var run = new PoolRun(seed, hosts, cuts, quick, uploads, reverts, wrongFences);
            string? verdict = null;
            try
            {
                run.Run();
            }
            catch (SimulationFailure failure)
            {
                verdict = failure.Verdict;
            }

            lock (guard)
            {
                Add(seed, run.World, verdict);
            }
        }
    }

    private void Add(ulong seed, PoolWorld world, string? verdict)
    {
        Done++;
        VirtualTime += world.Scheduler.Now;
        Events += world.Scheduler.Events;
        foreach (var (name, met) in world.Stats.Met(world))
        {
            SeedsWith[name] = SeedsWith.GetValueOrDefault(name) + (met ? 1 : 0);
        }

        if (verdict is not null && !(Failure?.Seed < seed))
        {
            Failure = (seed, verdict);
        }
    }
}
