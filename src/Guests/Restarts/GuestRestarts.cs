namespace OvirtSpm.Guests.Restarts;

/// <summary>Connects the parts that keep the marked guests running, and runs their loops.</summary>
sealed class GuestRestarts
{
    static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);

    readonly AttachmentService disks;
    readonly LiveHost host;
    readonly GuestFolder folder;
    readonly RestartLoop loop;
    readonly ReadinessWatch readiness;
    readonly StaleGuests stale;
    readonly StrandedGuests stranded;

    public GuestRestarts(
        AttachmentService disks, DefinitionStore store, DiskSources sources, GuestRuns runs, EndRecorder ends, OtherDomains others,
        HostSilence silence, GuestFolder folder, RestartHost machine, LibvirtStarter starts)
    {
        (this.disks, host, this.folder, Silence) = (disks, disks.Host, folder, silence);
        Fit = new GuestFit(host, store, machine, folder);
        var room = Room = new HostRoom(host, folder, machine, Fit);
        HeldDisks = new HeldDisks(disks, sources);
        Target = new RestartTarget(disks, store, sources, runs, ends, HeldDisks, room, folder, starts);
        var survey = new RestartSurvey(host, store, silence, others, machine, Target);
        loop = new RestartLoop(host, store, silence, survey);
        readiness = new ReadinessWatch(host, survey, room);
        Halted = new HaltedGuests(disks, sources, others, runs, folder);
        Withdrawn = new WithdrawnGuests(disks, store, runs, others, folder);
        stale = new StaleGuests(host, store, runs, HeldDisks);
        Running = new RunningGuests(host, sources, Fit, folder);
        stranded = new StrandedGuests(disks, store, Running, Fit, folder);
    }

    public RunningGuests Running { get; }

    public HostSilence Silence { get; }

    public GuestFit Fit { get; }

    public HostRoom Room { get; }

    public HeldDisks HeldDisks { get; }

    public HaltedGuests Halted { get; }

    public WithdrawnGuests Withdrawn { get; }

    public IRestartTarget Target { get; }

    public IEnumerable<WarningReply> Warnings => [.. Halted.Warnings, .. loop.Warnings, .. readiness.Warnings, .. stranded.Warnings];

    /// <inheritdoc cref="ReadinessWatch.Unrestartable"/>
    public int? Unrestartable => readiness.Unrestartable;

    public Task RunAsync(CancellationToken stop)
    {
        RemoveOwnNotes();
        return Task.WhenAll(
            disks.EveryAsync("restarting guests", Tick, loop.StepAsync, stop),
            disks.EveryAsync("finding halted guests", 3 * Tick, Halted.StepAsync, stop),
            disks.EveryAsync("destroying stale guests", 5 * Tick, stale.DestroyAllAsync, stop),
            disks.EveryAsync("checking which guests fit", 15 * Tick, Fit.StepAsync, stop),
            disks.EveryAsync("checking the readiness for restarts", 15 * Tick, readiness.StepAsync, stop),
            disks.EveryAsync("checking which guests could migrate", StrandedGuests.Interval, stranded.StepAsync, stop));
    }

    /// <summary>A note that a killed node has left would make the guest's next start a restart.</summary>
    void RemoveOwnNotes()
    {
        try
        {
            foreach (var note in RestartNote.All(folder).Where(note => note.Domain == host.Membership.ControlArea.Uuid))
            {
                note.Delete(folder);
            }
        }
        catch (Exception failed)
        {
            Defects.Note(failed, "removing the notes of restarts");
            host.Log.Warn($"the notes of earlier restarts cannot be removed: {failed.Message}");
        }
    }
}
