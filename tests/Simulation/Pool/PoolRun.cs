namespace OvirtSpm.Simulation.Pool;

/// <summary>One seed from beginning to end: half an hour under its own faults, then everything healed and progress demanded.</summary>
internal sealed class PoolRun
{
    private readonly TimeSpan faulty;
    private readonly PoolFaults faults;
    private readonly bool racesDeletions;

    /// <param name="cuts">The network between the hosts fails in parts, too: fewer other faults, then cuts alone.</param>
    /// <param name="quick">Quick takeover and fencing, in a short and dense world where the SPM stalls again and again.</param>
    /// <param name="uploads">One scripted upload and its fault, instead of random faults.</param>
    /// <param name="reverts">One scripted revert or late write, instead of random faults.</param>
    /// <param name="wrongFences">One scripted return of a fenced host, instead of random faults.</param>
    public PoolRun(
        ulong seed, int hosts = 3, bool cuts = false, bool quick = false, bool uploads = false, bool reverts = false,
        bool wrongFences = false)
    {
        faulty = TimeSpan.FromMinutes(quick ? 1.5 : cuts ? 5 : 29);
        // No regression seed is 6 modulo 8, so the race changes none of their histories.
        racesDeletions = seed % 8 == 6 && !cuts && !quick;
        var weakness = (seed % 8) switch
        {
            0 or 4 => PoolWeakness.NoWatchdog,
            1 => PoolWeakness.Suspend,
            5 => PoolWeakness.WritesLandTwice,
            _ => PoolWeakness.None,
        };
        // Half an hour is 1,800 T or 180 T: with production's T the same hour costs a tenth, and faults are measured in T.
        var t = (seed / 8 % 64) switch
        {
            var mix when quick || wrongFences => mix % 4 == 0 ? 10 : 3,
            0 => 1,
            1 => 2,
            2 or 3 => 5,
            _ => 10,
        };
        var options = new PoolOptions(hosts, t, weakness == PoolWeakness.NoWatchdog ? 0 : seed / 512 % 2 == 0 ? 3 * t : 6 * t, weakness)
        {
            HasKillTimer = seed % 3 == 0,
            HasWatchdog = weakness != PoolWeakness.NoWatchdog,
            HasStrayIo = seed % 16 == 10 && !quick,
            IsQuick = quick,
            HasProbes = cuts,
            HasUploads = uploads,
            HasReverts = reverts,
            HasWrongFences = wrongFences,
        };
        World = new PoolWorld(options, seed);
        faults = new PoolFaults(World, weakness);
    }

    public PoolWorld World { get; }

    /// <exception cref="SimulationFailure">A checker objects.</exception>
    public void Run()
    {
        if (World.Options.HasReverts)
        {
            faults.Heal();
            new RevertScenario(World, RevertScenario.FaultOf(World.Seed)).Run();
            return;
        }

        if (World.Options.HasWrongFences)
        {
            faults.Heal();
            new WrongFenceScenario(World, WrongFenceScenario.FaultOf(World.Seed)).Run();
            return;
        }

        if (World.Options.HasUploads)
        {
            RunUpload();
            return;
        }

        World.Trace(0, $"T {World.Options.IoTimeoutSeconds}, W {World.Options.WatchdogTimeoutSeconds}; {faults}; weakness: {World.Options.Weakness}");
        var pause = World.Options.IsQuick ? 100 << World.Choice.Pick(4, "how busy") : World.Pace(500 << World.Choice.Pick(6, "how busy"));
        var people = new PoolClient(World, volumes: 6, pause) { UsesVolumes = true, RacesDeletions = racesDeletions };
        people.Begin();
        faults.Begin(faulty);
        if (World.Seed % 8 == 2)
        {
            new MetadataReaders(World, faulty).Begin();
        }

        if (World.Options.HasProbes)
        {
            new NetworkCuts(World).Begin(faulty, meanSeconds: 40);
        }

        if (World.Options.IsQuick)
        {
            new FalseSuspicions(World, faulty).Begin();
            new PoolOperator(World, faulty).Begin();
            if (World.Seed % 8 == 7)
            {
                Downgrade.Schedule(World, faulty / 2);
            }
        }

        World.RunFor(faulty);
        faults.Heal();
        World.Trace(0, "all healed");
        DemandProgress();
        if (World.Options.HasProbes)
        {
            // What is asked for then says nothing of the network, and takes most of the time.
            (people.HasLeft, World.GuestPauseMilliseconds) = (true, 60_000);
            new NetworkRounds(World).Run();
        }

        CheckContents();
    }

    private void RunUpload()
    {
        faults.Heal();
        new UploadScenario(World, UploadScenario.FaultOf(World.Seed)).Run();
        DemandNoGhosts(World.Timing.FailoverBound + World.Timing.JoinHeld);
        CheckContents();
    }

    private void DemandProgress()
    {
        // Whoever lost its lease or its machine joins first, at worst while its old life still counts, and then waits for the owner's.
        var slowest = World.Timing.FailoverBound + World.Timing.JoinHeld + TimeSpan.FromSeconds(20);
        World.RunUntil(w => w.Leader?.LeadingTerm is { Fence.Deposed: null }, 2 * slowest, "an SPM after all was healed");
        var before = World.Acknowledgements;
        var busy = new PoolClient(World, volumes: 1, meanMilliseconds: 100);
        busy.Begin();
        // What was stuck when all was healed still takes its time.
        var limit = TimeSpan.FromMinutes(1) + PoolFaults.LongestStuck(World.Timing);
        World.RunUntil(w => w.Acknowledgements > before + 2, limit, "acknowledgements by the SPM");
        DemandEnds(slowest);
        World.GuestPauseMilliseconds = 1000;
        var guests = World.Hosts.SelectMany(host => host.Guests).Where(guest => guest.IsServed).ToList();
        var written = guests.ToDictionary(guest => guest, guest => guest.Written);
        World.RunUntil(
            _ => guests.All(guest => guest.Written > written[guest] || guest.IsFull || !guest.IsServed), limit, "every guest's next write");
        DemandNoGhosts(limit);
        busy.HasLeft = true;
    }

    /// <summary>C9: people go on all the time, so there is a moment at which nothing is half-way, not a state that stays.</summary>
    private void DemandNoGhosts(TimeSpan limit)
    {
        var until = World.Scheduler.Now + limit;
        for (var ghost = GhostCheck.Find(World); ghost is not null; ghost = GhostCheck.Find(World))
        {
            if (World.Scheduler.Now > until)
            {
                World.Fail($"C9: after {limit.TotalSeconds:0} s without a fault {ghost}");
            }

            World.RunFor(TimeSpan.FromMilliseconds(100));
        }
    }

    /// <summary>C8: what is open now ends under a stable SPM; new operations begin meanwhile.</summary>
    private void DemandEnds(TimeSpan limit)
    {
        var open = (World.Leader?.LeadingTerm?.Journal.Open ?? []).Select(operation => operation.Operation).ToHashSet();
        World.RunUntil(
            w => w.Leader?.LeadingTerm is { } term && !term.Journal.Open.Any(operation => open.Contains(operation.Operation)), limit,
            $"C8: the end of open operations ({string.Join(", ", open)})");
    }

    /// <summary>C3: what was answered to a guest lies where the metadata says.</summary>
    private void CheckContents()
    {
        foreach (var entry in World.Book.Written)
        {
            foreach (var (offset, block) in entry.Blocks)
            {
                var sector = World.ReadVolume(entry.Volume, offset);
                if (sector is not null)
                {
                    SimGuest.Compare(World, entry.Volume, offset, block, sector);
                }
            }
        }

        World.RunFor(TimeSpan.Zero);
    }
}
