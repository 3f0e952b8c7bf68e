using OvirtSpm.Contracts;
using OvirtSpm.Health;

namespace OvirtSpm.Api.Tests.Health;

/// <summary>A healthy pool in which h1 is the SPM, and the guest 'vm' runs on the disk 'db' on h2.</summary>
sealed class TestPool(TimeProvider clock, int hostCount = 3)
{
    public const string Db = "11111111-1111-4111-8111-111111111111";

    public List<TestHost> Hosts { get; } = [.. Enumerable.Range(1, hostCount).Select(id => new TestHost(id))];

    public List<TestGuest> Guests { get; } = [new("vm", "db", Db, "image") { HostId = 2 }];

    public int? Leader { get; set; } = 1;

    public double? VacantSeconds { get; set; }

    public string Kind { get; set; } = "block";

    public SpaceReply Space { get; set; } = new(100, 50, PromisedBytes: 200, null, null, 0, 85, "ample");

    public bool CanFence { get; set; }

    public bool StorageHangs { get; set; }

    public List<PoolEvent> Events { get; } = [];

    public int VolumeListings { get; private set; }

    public TimeSpan ListingTakes { get; set; }

    /// <summary>The requests that the hosts have sent to each other.</summary>
    public int Calls { get; private set; }

    public double? LeaderSilentSeconds { get; set; }

    public DateTimeOffset Now => clock.GetUtcNow();

    public TestHost this[int hostId] => Hosts[hostId - 1];

    public static BackupAgeReply BackupOfDb(DateTimeOffset since) => new(new BackedUpDisk("image", "db"), since);

    public IPoolSource SeenFrom(int hostId) => new Source(this, this[hostId]);

    public int PoolVersion { get; set; } = 1;

    public async Task<HealthReply> JudgeAsync(int on = 1) => ProblemList.Of(await new HealthSurvey(SeenFrom(on), clock).ReadAsync());

    Task DelayAsync(TimeSpan time) => Task.Delay(time, clock);

    HostReport ReportOf(TestHost host)
    {
        var leads = host.Id == Leader && host.Margin > 0;
        var status = new StatusReply(
            "domain", host.Id, host.Name, leads ? HostReport.Leading : "following", 1, 1, host.Margin, Leader, $"h{Leader}", null,
            1, 50, 10, 60,
            "device", 162.5, 0, 0, 0, [], [], leads ? Space : null, Time: Now + host.ClockAhead, Kind: Kind,
            Ranked: host.Warnings.ConvertAll(warning => warning.OrCode(ProblemCode.Node)), LeaderSilentSeconds: LeaderSilentSeconds)
        {
            RestartingSeconds = host.RestartingSeconds, JoinedSeconds = host.JoinedSeconds, VacantSeconds = VacantSeconds,
            PoolVersion = PoolVersion,
        };
        var guests = Guests.FindAll(guest => guest.HostId == host.Id)
            .ConvertAll(guest => new GuestReply(guest.Name, "qmp", "running", [new(guest.Volume, "quiet", 1, 1, 1, 0, null, null, [])]));
        return new HostReport(status, guests, host.Tasks, host.Backups) { BackupRuns = host.Runs };
    }

    sealed class Source(TestPool pool, TestHost self) : IPoolSource
    {
        public Task<IReadOnlyList<HostReply>> HostsAsync() =>
            pool.StorageHangs ? throw new IOException("the LUN has no path") : Task.FromResult(KnownHosts());

        public IReadOnlyList<HostReply> KnownHosts() => pool.Hosts.ConvertAll(host => new HostReply(
            host.Id, host.Name, host.State, 1, host.Name, host.Id == pool.Leader ? "spm" : "hsm", Math.Min(host.Since, self.JoinedSeconds),
            null, host.Build, 0, host.Maintenance) { CanFence = pool.CanFence, Fenced = host.IsFenced ? true : null });

        public Task<IReadOnlySet<int>?> HeldHostIdsAsync() =>
            Task.FromResult<IReadOnlySet<int>?>(pool.Hosts.Where(host => host.HoldsHostId).Select(host => host.Id).ToHashSet());

        public async Task<IReadOnlyList<VolumeReply>> VolumesAsync(ListVolumesRequest request)
        {
            pool.VolumeListings++;
            await pool.DelayAsync(pool.ListingTakes);
            var tops = pool.Guests.ConvertAll(guest => guest.Top);
            return [.. tops, tops[0] with { Volume = "v", Image = "other", Alias = null, ActiveOn = [], ActiveHosts = null }];
        }

        public Task<IReadOnlyList<PoolEvent>> EventsAsync(EventsRequest request) => Task.FromResult(request.Choose(pool.Events));

        public HostReport Own() => pool.ReportOf(self);

        public Task<HostReport?> AskAsync(HostReply host) =>
            pool[host.HostId].Hangs ? new TaskCompletionSource<HostReport?>().Task : Task.FromResult<HostReport?>(Ask(host, calls: 6));

        public Task<StatusReply?> StatusAsync(HostReply host) => Task.FromResult<StatusReply?>(Ask(host, calls: 1).Status);

        HostReport Ask(HostReply host, int calls)
        {
            pool.Calls += calls;
            return pool[host.HostId] is { Answers: true } other ? pool.ReportOf(other) : throw Refusal.Unavailable("Connection refused.");
        }
    }
}

sealed record TestGuest(string Name, string Disk, string Volume, string Image)
{
    public required int HostId { get; set; }

    public VolumeReply Top =>
        new(Volume, Image, null, "leaf", Disk, "cow", "sparse", 1, 1, 1, 1, "ready", [$"h{HostId} (host id {HostId})"], [])
        {
            Part = VolumePart.Top, ActiveHosts = [new($"h{HostId}", HostId, ActiveHost.Write)],
        };
}

sealed class TestHost(int id)
{
    public int Id => id;

    public string Name => $"h{id}";

    public string State { get; set; } = "live";

    public string Build { get; set; } = "1.6.0";

    public double Since { get; set; } = 600;

    public double Margin { get; set; } = 70;

    public double? RestartingSeconds { get; set; }

    public double JoinedSeconds { get; set; } = 1e6;

    public bool Answers { get; set; } = true;

    public bool IsFenced { get; set; }

    public bool Hangs { get; set; }

    public bool HoldsHostId { get; set; } = true;

    public bool Maintenance { get; set; }

    public TimeSpan ClockAhead { get; set; }

    public List<WarningReply> Warnings { get; } = [];

    public List<TaskReply> Tasks { get; } = [];

    public List<BackupAgeReply> Backups { get; } = [];

    public List<BackupRunReply> Runs { get; } = [];
}
