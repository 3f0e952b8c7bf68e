using System.Diagnostics.Metrics;
using OvirtSpm.Monitor.Guests;
using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Monitor.Tests.Doubles;

/// <summary>A guest with two writable disks and a read-only one, its storage, and a node that can be restarted.</summary>
internal sealed class PausedWorld : IDisposable
{
    public const int WritableDisks = 2, KillSeconds = 20;

    private const long Watermark = 40;

    private readonly TestClock clock = new();
    private readonly GuestDouble guest = new();
    private readonly ExtendDouble spm = new();
    private readonly ProbeDouble storage = new();
    private readonly Meter meter = new(MonitorInstruments.MeterName);
    private readonly Dictionary<VolumeKey, GuestDouble.Disk> disks = [];
    private readonly List<string> violations = [];
    private readonly bool areFiles;
    private PausePolicy policy = PausePolicy.Default;
    private CancellationTokenSource stop = new();
    private GuestWatch? watch;
    private Task running = Task.CompletedTask;
    private bool wasOnlyBroken;

    public PausedWorld(bool isBorrowed, bool areFiles, Random random)
    {
        SynchronizationContext.SetSynchronizationContext(null);
        (IsBorrowed, this.areFiles, guest.SendsEvents) = (isBorrowed, areFiles, !isBorrowed);
        for (var number = 0; number <= WritableDisks; number++)
        {
            var disk = guest.Add($"disk{number}", $"/run/spm/{Key(number).Domain:D}/{Key(number).Volume:D}.sock", 200);
            (disk.ReadOnly, disk.IsDrive, disk.Layers) = (number == WritableDisks, random.Next(4) == 0, random.Next(12) == 0 ? 9 : 1);
            (disks[Key(number)], spm.Allocated[Key(number)]) = (disk, 200);
        }
        spm.Grown = (volume, bytes) => disks[volume].AllocatedBytes = bytes;
        spm.OnAsk = CheckExtend;
        storage.OnAsk = volume =>
            storage.Verdict = disks[volume].Fails ? new StorageHealth.Broken("the path is gone") : new StorageHealth.Healthy();
        guest.OnCommand = CheckCommand;
        StartNode();
    }

    public bool IsBorrowed { get; }

    public bool IsKilled => guest.Acts.Contains("quit");

    public string Status => guest.Status;

    public string Detail => $"{watch!.State} {string.Join(' ', watch.State.Disks)}";

    public void Dispose()
    {
        StopNode();
        meter.Dispose();
    }

    public void StartNode()
    {
        stop = new();
        var options = GuestWatchOptions.Default with { Pauses = policy };
        var monitor = GuestWatch.MonitorOf(guest.Server, options, clock);
        if (IsBorrowed)
            (monitor, options) = (new BorrowedMonitor(guest.Server, clock), options with { PollInterval = BorrowedMonitor.PollInterval });
        watch = new(monitor, node => Find(node, readOnly: false), spm, storage, Grow, clock, new(meter), options)
        {
            FindReadOnly = node => Find(node, readOnly: true),
        };
        running = watch.RunAsync(stop.Token);
    }

    public void StopNode()
    {
        stop.Cancel();
        stop.Dispose();
        guest.Server.Hangup();
        Assert.False(running.IsFaulted, $"{running.Exception}");
    }

    public void Use(ResumeBehavior behavior) => watch!.Use(policy = new(behavior, TimeSpan.FromSeconds(KillSeconds)));

    public void Pass(int seconds)
    {
        clock.Advance(TimeSpan.FromSeconds(seconds));
        Assert.Empty(violations);
    }

    /// <summary>The pool is full, and a write to the disk needs space.</summary>
    public void Fill(int number)
    {
        var disk = disks[Key(number)];
        (spm.Refusal, spm.IsStorageFull, disk.IsFullBelow, wasOnlyBroken) = ("the pool is full", areFiles, areFiles, false);
        guest.Write(disk, areFiles ? 1 : disk.AllocatedBytes + 10);
    }

    public void Break(int number)
    {
        wasOnlyBroken = spm.Refusal is null;
        disks[Key(number)].Fails = true;
        guest.Settle(disks[Key(number)]);
    }

    public void Repair()
    {
        foreach (var disk in disks.Values)
            disk.Fails = false;
    }

    public void FreeSpace()
    {
        (spm.Refusal, spm.IsStorageFull) = (null, false);
        foreach (var disk in disks.Values)
            disk.IsFullBelow = false;
    }

    public void ResumeByHand() => guest.Continue();

    private static VolumeKey Key(int number) => new(new Guid(1, 0, 0, new byte[8]), new Guid(number, 0, 0, new byte[8]));

    private VolumeKey? Find(NodeDescription node, bool readOnly) =>
        SocketNames.KeyOf(node.NbdSocketPath ?? "") is { } key && disks[key].ReadOnly == readOnly ? key : null;

    private GrowthDecision Grow(GrowthInput input) => areFiles
        ? new(input.AllocatedBytes + 1, long.MaxValue / 2, GrowsAlone: true)
        : new(input.AllocatedBytes + 100, input.AllocatedBytes - Watermark);

    private void CheckExtend(VolumeKey volume)
    {
        var disk = disks[volume];
        if (!areFiles && disk.HighestBytes <= disk.AllocatedBytes - Watermark)
            violations.Add($"{disk.Name} was extended although no write came near its end");
    }

    private void CheckCommand(string command)
    {
        // Under 'kill', a guest whose error was repaired too late is killed as well.
        var mayKill = policy.Behavior is ResumeBehavior.Kill && (wasOnlyBroken || disks.Values.Any(disk => disk.Fails));
        if (command == "quit" && !mayKill)
            violations.Add("a guest that merely waits for space was killed");
        if (command == "cont" && wasOnlyBroken && disks.Values.Any(disk => disk.Fails))
            violations.Add("the guest was resumed on broken storage");
    }
}
