using System.Diagnostics;
using System.Diagnostics.Metrics;
using OvirtSpm.Contracts;
using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Sizes;
using OvirtSpm.Guests;
using OvirtSpm.Health;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Api.Tests.Health;

/// <summary>Three hosts in virtual time, each with the real health watch and backup records, and the SPM's real space forecast.</summary>
sealed class Month : IDisposable
{
    const long GiB = 1L << 30;

    static readonly TimeSpan Tick = TimeSpan.FromSeconds(15);

    readonly ManualClock clock = new();
    readonly Meter meter = new("month");
    readonly string folder = Directory.CreateDirectory(
        Path.Combine(Directory.Exists("/dev/shm") ? "/dev/shm" : Path.GetTempPath(), $"spm-month-{Guid.NewGuid():N}")).FullName;

    readonly Dictionary<int, (HealthWatch Watch, BackupAges Backups)> nodes = [];
    readonly Dictionary<string, DateTimeOffset> catalog = [];
    PoolSpace space = new(200 * GiB, 160 * GiB, 150 * GiB, SpaceTags.Default, ExtentBytes: GiB / 8) { HoldsOnlyVolumes = true };
    SpaceWatch forecast = SpaceWatch.Start;

    public Month()
    {
        Pool = new TestPool(clock);
        Pool.Hosts.ForEach(StartNode);
        Pool.Hosts.ForEach(host => AddGuest($"first{host.Id}", host.Id));
        Pool.Hosts.ForEach(host => BackUp(host.Id));
    }

    public TestPool Pool { get; }

    public List<string> Mails { get; } = [];

    public void Dispose()
    {
        meter.Dispose();
        Directory.Delete(folder, recursive: true);
    }

    public void AddGuest(string name, int hostId) => Pool.Guests.Add(new(name, name, $"{Guid.NewGuid()}", name) { HostId = hostId });

    /// <summary>The first minutes pass in the watch's own interval, and the quiet rest in longer steps.</summary>
    public async Task PassAsync(TimeSpan time)
    {
        for (var passed = TimeSpan.Zero; passed < time;)
        {
            var step = passed.TotalMinutes < 2 ? Tick : TimeSpan.FromMinutes(Math.Min(180, (time - passed).TotalMinutes));
            await StepAsync(step);
            passed += step;
        }
    }

    public Task PassUntilAsync(int hour) => PassAsync(TimeSpan.FromHours((hour + 24 - Pool.Now.TimeOfDay.TotalHours) % 24));

    /// <summary>Reports what <c>spm backup create --all --auto</c> reports.</summary>
    public void BackUp(int hostId, string directory = "/backup", string[]? excluded = null)
    {
        var (backups, volumes) = (nodes[hostId].Backups, Pool.Guests.ConvertAll(guest => guest.Top));
        backups.Begin(new BackupStart(BackupRunReply.All, directory, BegunBackup.OwnProcess));
        foreach (var guest in Pool.Guests.Where(guest => excluded?.Contains(guest.Name) != true))
        {
            if (guest.HostId == hostId)
            {
                catalog[guest.Name] = Pool.Now;
                backups.Record(new BackupReport([BackedUpDisk.Of(guest.Top)], Succeeded: true), volumes);
            }
            else if (catalog.TryGetValue(guest.Name, out var taken))
            {
                backups.Record(new BackupReport([BackedUpDisk.Of(guest.Top)], Succeeded: false, taken), volumes);
            }
        }
        backups.Record(new BackupRunReply(BackupRunReply.All, directory, excluded ?? []));
    }

    public async Task KillBackupAsync(int hostId)
    {
        using var command = Process.Start("sleep", "600");
        nodes[hostId].Backups.Begin(new(BackupRunReply.All, "/backup", $"{ProcessIdentity.Of(command.Id)} {OwnDirectory.BootId()}"));
        await command.KillAsync();
    }

    /// <summary>The guests write a fifth of the pool in five minutes. An hour later, that space is freed.</summary>
    public async Task BurstAsync(int provisionedPercent)
    {
        var before = space;
        space = space with { PromisedBytes = space.SizeBytes * provisionedPercent / 100 };
        for (var tick = 0; tick < 20; tick++)
        {
            space = space with { FreeBytes = space.FreeBytes - (2 * GiB) };
            await StepAsync(Tick);
        }
        await PassAsync(TimeSpan.FromHours(1));
        space = before;
    }

    public void Evacuate(TestHost host)
    {
        var other = Pool.Hosts.First(other => other != host && other.Answers);
        Pool.Guests.FindAll(guest => guest.HostId == host.Id).ForEach(guest => guest.HostId = other.Id);
    }

    public async Task StopAsync(TestHost host)
    {
        if (Pool.Leader == host.Id)
        {
            Pool.Leader = Pool.Hosts.First(other => other != host && other.Answers).Id;
        }
        host.Answers = host.HoldsHostId = false;
        await StepAsync(Tick);
        (host.State, host.Since) = ("free", 0);
    }

    public async Task StartAsync(TestHost host)
    {
        StartNode(host);
        (host.State, host.Answers, host.HoldsHostId, host.Margin, host.RestartingSeconds) = ("unknown", true, true, 0, 5);
        await StepAsync(Tick);
        (host.State, host.Margin, host.RestartingSeconds, host.JoinedSeconds) = ("live", 70, null, 0);
        await PassAsync(TimeSpan.FromMinutes(2));
    }

    /// <summary>Another host takes over at once, and learns over the next minutes that the former SPM is dead.</summary>
    public async Task KillSpmAsync()
    {
        var dead = Pool[Pool.Leader!.Value];
        var next = Pool.Hosts.First(host => host != dead);
        (dead.Answers, Pool.Leader) = (false, next.Id);
        next.Warnings.Add(new(WarningReply.Care, "it is the interim SPM") { Code = ProblemCode.InterimSpm });
        next.Warnings.Add(new(WarningReply.Care, "it cannot be reached") { Code = ProblemCode.Unreachable, HostId = dead.Id });
        await PassAsync(TimeSpan.FromSeconds(105));
        (dead.State, dead.Since) = ("fail", 80);
        await PassAsync(TimeSpan.FromSeconds(60));
        dead.State = "dead";
        next.Warnings.Clear();
        await PassAsync(TimeSpan.FromMinutes(20));
        Evacuate(dead);
    }

    void StartNode(TestHost host)
    {
        var watch = new HealthWatch(Pool.SeenFrom(host.Id), Pool.Events.Add, MailAsync, clock);
        nodes[host.Id] = (watch, new BackupAges(Directory.CreateDirectory($"{folder}/{host.Name}").FullName, Guid.Empty, meter, clock));
    }

    Task<IReadOnlyList<string>> MailAsync(Announcement news)
    {
        Mails.Add($"{news.Mark.Code} {news.Mark.Severity}");
        return Task.FromResult<IReadOnlyList<string>>([]);
    }

    async Task StepAsync(TimeSpan time)
    {
        clock.Pass(time);
        forecast = forecast.Step(space, clock.GetElapsedTime(0));
        Pool.Space = SpaceDescription.Describe(space, forecast);
        foreach (var host in Pool.Hosts)
        {
            host.Since += time.TotalSeconds;
            host.JoinedSeconds += time.TotalSeconds;
            host.Backups.Clear();
            host.Backups.AddRange(nodes[host.Id].Backups.Ages);
            host.Runs.Clear();
            host.Runs.AddRange(nodes[host.Id].Backups.Runs);
            host.Warnings.RemoveAll(warning => warning.Code == ProblemCode.Space);
        }
        if (SpaceMonitor.Warning(space, forecast) is { } low)
        {
            Pool[Pool.Leader!.Value].Warnings.Add(new WarningReply(WarningReply.Care, low).OrCode(ProblemCode.Space));
        }
        foreach (var host in Pool.Hosts.Where(host => host.Answers))
        {
            await nodes[host.Id].Watch.StepAsync();
        }
    }
}
