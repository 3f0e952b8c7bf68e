using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Storage.Files;
using OvirtSpm.Storage.Files.Kernel;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Guests.Tests;

/// <summary>Two nodes on a LUN in memory, and a guest that writes on the second. All run on one thread, in virtual time.</summary>
sealed class GuestWorld : IDisposable
{
    public const string Disk = "d15cd15c-0000-4000-8000-000000000001";
    public const long DiskBytes = 1L << 30;

    /// <summary>In memory if possible, because the nodes flush each file that they write.</summary>
    readonly DirectoryInfo directory =
        Directory.CreateDirectory(Path.Combine(Directory.Exists("/dev/shm") ? "/dev/shm" : Path.GetTempPath(), $"spm-{Guid.NewGuid():N}"));

    readonly List<string> trace = [];
    readonly List<FileDomain> openDomains = [];
    Action? crash;
    int stepsToCrash;

    GuestWorld(ulong seed = 1)
    {
        Choice = new TestChoice(seed);
        Scheduler = new SimScheduler(Choice);
        Spm = new GuestHost(this, 1, directory.CreateSubdirectory("1").FullName);
        Source = new GuestHost(this, 2, directory.CreateSubdirectory("2").FullName);
    }

    /// <summary>Runs with the same seed take the same steps up to their crash.</summary>
    public TestChoice Choice { get; }

    public SimScheduler Scheduler { get; }

    public MemoryLun Lun { get; private init; } = TestDomain.LunAsync().Result;

    /// <summary>The first SPM, and the destination of migrations.</summary>
    public GuestHost Spm { get; }

    /// <summary>Where the guest starts.</summary>
    public GuestHost Source { get; }

    public GuestHost[] Hosts => [Spm, Source];

    /// <summary>Null if the domain is on <see cref="Lun"/>.</summary>
    public string? DomainDirectory { get; private set; }

    /// <summary>The requests that both nodes have sent to the storage.</summary>
    public int Requests { get; set; }

    /// <summary>Receives the offset of each write to the LUN, and may throw.</summary>
    public Action<long> FailWrite { get; set; } = _ => { };

    /// <summary>The hosts' power switch; null for a pool without fencing. It takes effect when a node starts.</summary>
    public ScriptedPower? Power { get; set; }

    public RecordedEvents Events { get; } = new();

    public bool HasCrashed { get; private set; }

    /// <summary>The number of guest writes that were acknowledged. Each has a sector of its own.</summary>
    public int Written { get; set; }

    /// <summary>A pool with one disk.</summary>
    /// <param name="prepare">Runs before the nodes start.</param>
    public static GuestWorld Started(ulong seed = 1, Action<GuestWorld>? prepare = null)
    {
        var world = new GuestWorld(seed);
        prepare?.Invoke(world);
        world.Start();
        return world;
    }

    /// <summary>A pool without disks.</summary>
    /// <param name="inDirectory">Uses a domain in a real directory instead of the LUN. It has no crash points.</param>
    public static GuestWorld StartedEmpty(bool inDirectory)
    {
        // Small extents make room for many disks.
        var world = new GuestWorld { Lun = TestDomain.LunAsync(TestDomain.Uuid, extentBytes: 4 << 20, sizeBytes: 20L << 30).Result };
        if (inDirectory)
        {
            var parent = Directory.CreateTempSubdirectory("spm-guests-").FullName;
            using var share = new LinuxShare(parent);
            var creator = new FileDomainCreator(share, TimeProvider.System, new TestChoice());
            var name = Task.Run(() => creator.CreateAsync(new FileDomainOptions(TestDomain.Uuid, IoTimeoutSeconds: 5))).Result;
            world.DomainDirectory = Path.Combine(parent, name);
        }
        world.StartHosts();
        return world;
    }

    /// <summary>Opens the directory for one node.</summary>
    /// <param name="onKill">Receives the release of that node's file locks.</param>
    public async Task<FileDomain> OpenDirectoryAsync(List<Action> onKill)
    {
        var domain = await FileDomain.OpenAsync(BlockingPort.Around<IShare>(new LinuxShare(DomainDirectory!), () => Requests++));
        openDomains.Add(domain);
        onKill.Add(() =>
        {
            openDomains.Remove(domain);
            domain.Dispose();
        });
        return domain;
    }

    /// <summary>Runs a scenario once for each of its steps with a crash at that step, and finally without a crash.</summary>
    /// <param name="run">Receives a pool with one disk, and the step to pass to <see cref="CrashAt"/>.</param>
    public static void ForEachStep(Action<GuestWorld, int> run)
    {
        for (var step = 1; ; step += Sweep.Stride(23))
        {
            using var world = new GuestWorld();
            try
            {
                world.Start();
                run(world, step);
            }
            catch (Exception failed)
            {
                Assert.Fail($"crash at step {step}: {failed}\n{string.Join('\n', world.trace.TakeLast(60))}");
            }
            if (!world.HasCrashed)
            {
                TestContext.Current.TestOutputHelper?.WriteLine($"the scenario ended before step {step}");
                Assert.True(step > 5, "the scenario has hardly any steps");
                return;
            }
        }
    }

    public void CrashAt(int step, Action kill) => (stepsToCrash, crash) = (step, kill);

    public string LastSteps => string.Join('\n', trace.TakeLast(40));

    public void CancelCrash() => crash = null;

    public void Trace(string line) => trace.Add($"{Scheduler.Now.TotalSeconds:0.000} {line}");

    public void After(int milliseconds, Action act) => Scheduler.After(TimeSpan.FromMilliseconds(milliseconds), act);

    /// <summary>A crash point. The guest writes at each, so that no window between two steps goes without a write.</summary>
    public void Step(string what, Action next) => After(1, () =>
    {
        Trace(what);
        Array.ForEach(Hosts, host => host.Qemu?.Write());
        if (--stepsToCrash == 0 && crash is not null)
        {
            Trace("CRASH");
            HasCrashed = true;
            crash();
        }
        next();
    });

    public Task StepAsync(string what)
    {
        var done = new TaskCompletionSource();
        Step(what, done.SetResult);
        return done.Task;
    }

    public void RunUntil(Func<bool> done, string what)
    {
        Scheduler.Run(Scheduler.Now + TimeSpan.FromMinutes(2), () =>
        {
            Assert.False(Spm.Written.Intersect(Source.Written).Any(), "R10: both hosts serve a disk for writing");
            return done();
        });
        Assert.True(done(), $"timed out waiting for {what}");
    }

    public T Await<T>(Task<T> work)
    {
        RunUntil(() => work.IsCompleted, "a reply");
        return work.GetAwaiter().GetResult();
    }

    /// <summary>Waits until both nodes are idle, and each running guest has written again. There is no crash after that.</summary>
    public void Settle()
    {
        RunUntil(() => Spm.IsIdle && Source.IsIdle, "the tasks to end");
        CancelCrash();
        var (before, until) = (Written, Scheduler.Now + TimeSpan.FromSeconds(2));
        RunUntil(() => Scheduler.Now > until && Spm.IsIdle && Source.IsIdle, "the recovery to end");
        RunUntil(() => Written > before || !Hosts.Any(host => host.Qemu?.Status == "running"), "the guest to write");
    }

    /// <summary>Asserts that the pool holds one complete chain, which contains every acknowledged write.</summary>
    /// <returns>That chain, top first.</returns>
    public List<VolumeReply> AssertDiskIsIntact()
    {
        var domain = PoolDomain.OpenAsync(Lun).Result;
        var view = LunReader.ViewAsync(domain).Result;
        Assert.All(view.Volumes, volume => Assert.Null(volume.Mark));
        var all = TestDomain.VolumesAsync(Lun).Result;
        List<VolumeReply> chain = [Assert.Single(all, volume => all.All(other => other.Parent != volume.Volume))];
        while (chain[^1].Parent is { } parent)
        {
            chain.Add(Assert.Single(all, volume => volume.Volume == parent));
        }
        Assert.Equal("ready", chain[0].State);
        var found = new HashSet<int>();
        foreach (var volume in chain)
        {
            using var image = new VolumeImage(domain.Devices.Table(view.Group, view.Group.Find(volume.Volume)!));
            var data = new byte[Written * ScriptedQemu.SectorBytes];
            image.ReadAsync(ScriptedQemu.DataOffset, data).AsTask().Wait();
            found.UnionWith(Enumerable.Range(0, Written).Where(sector => data[sector * ScriptedQemu.SectorBytes] != 0));
        }
        Assert.Empty(Enumerable.Range(0, Written).Except(found));
        return chain;
    }

    public void Dispose()
    {
        directory.Delete(recursive: true);
        openDomains.ForEach(domain => domain.Dispose());
        if (DomainDirectory is not null)
        {
            Directory.Delete(Path.GetDirectoryName(DomainDirectory)!, recursive: true);
        }
    }

    void StartHosts()
    {
        Spm.Start();
        RunUntil(() => Spm.IsIdle, "an SPM");
        Source.Start();
        RunUntil(() => Source.IsIdle, "the second host");
    }

    void Start()
    {
        StartHosts();
        Await(Spm.CallAsync(node => node.AskAsync(new CreateVolumeRequest(Disk, Image: Disk, DiskBytes, "cow", "db"))));
    }
}
