using OvirtSpm.Coordination;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Live;

namespace OvirtSpm.Guests.Restarts;

/// <summary>Connects the parts that restart the marked guests of a failed host, and runs their loops.</summary>
sealed class GuestRestarts
{
    static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);

    readonly AttachmentService disks;
    readonly LiveHost host;
    readonly GuestFolder folder;
    readonly RestartLoop loop;
    readonly ReadinessWatch readiness;
    readonly StaleGuests stale;

    /// <param name="start">Defines and starts a registered guest.</param>
    public GuestRestarts(
        AttachmentService disks, DefinitionStore store, DiskSources sources, GuestRuns runs, OtherDomains others, GuestFolder folder,
        RestartHost machine, Func<Guid, Task<DefinitionReply>> start)
    {
        (this.disks, host, this.folder) = (disks, disks.Host, folder);
        var room = new HostRoom(host, folder, machine);
        Silence = new HostSilence(host);
        HeldDisks = new HeldDisks(disks, sources);
        Target = new RestartTarget(disks, store, sources, runs, HeldDisks, room, folder, start);
        var survey = new RestartSurvey(host, store, Silence, others, machine, Target);
        loop = new RestartLoop(host, Silence, survey);
        readiness = new ReadinessWatch(host, store, survey, room);
        stale = new StaleGuests(host, store, runs, HeldDisks);
    }

    public HostSilence Silence { get; }

    public HeldDisks HeldDisks { get; }

    public IRestartTarget Target { get; }

    public IEnumerable<WarningReply> Warnings => loop.Warnings.Concat(readiness.Warnings);

    public async Task RunAsync(CancellationToken stop)
    {
        await TryAsync(RemoveOwnNotesAsync, stop);
        await Task.WhenAll(
            RepeatAsync(loop.StepAsync, Tick, stop), RepeatAsync(stale.DestroyAllAsync, 5 * Tick, stop),
            RepeatAsync(readiness.StepAsync, 15 * Tick, stop));
    }

    static async Task TryAsync(Func<Task> step, CancellationToken stop)
    {
        try
        {
            // Storage or libvirt may hang, and must not delay the node's exit.
            await step().WaitAsync(stop);
        }
        catch (Exception failed)
        {
            Defects.Note(failed, "restarting guests");
            DiagnosticLog.Tasks.Debug($"restarts cannot be checked now: {failed.Message}");
        }
    }

    /// <summary>A note that a killed node has left would make the guest's next start a restart.</summary>
    Task RemoveOwnNotesAsync()
    {
        foreach (var note in RestartNote.All(folder).Where(note => note.Domain == host.Membership.ControlArea.Uuid))
        {
            note.Delete(folder);
        }
        return Task.CompletedTask;
    }

    async Task RepeatAsync(Func<Task> step, TimeSpan interval, CancellationToken stop)
    {
        for (; !stop.IsCancellationRequested; await Pause.ForAsync(interval, host.Clock, stop))
        {
            await (disks.IsReady ? TryAsync(step, stop) : Task.CompletedTask);
        }
    }
}
