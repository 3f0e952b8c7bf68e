using Microsoft.Extensions.Logging;
using OvirtSpm.Leases;

namespace OvirtSpm.VolumeOps.Live;

/// <summary>
/// The SPM's part in operations that are recorded as marks (G1). Steps are serialized, so an operation cannot end while it is still
/// starting.
/// </summary>
sealed class LiveOperations
{
    static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(3);

    readonly SemaphoreSlim stepping = new(1);
    readonly ImageWork work;
    readonly LiveMarking marking;
    readonly LiveConclusion conclusion;
    readonly ImageDrift drift;
    readonly IVolumeImager imager;
    readonly IChoice choice;
    readonly TimeProvider clock;
    readonly ILogger log;
    readonly Dictionary<ulong, string> waitsFor = [];

    /// <summary>Operations with a recent step, which recovery skips once. Guarded by <see cref="stepping"/>.</summary>
    readonly HashSet<ulong> fresh = [];
    volatile TaskCompletionSource begun = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public LiveOperations(ImageWork work, CreateMarked create, IVolumeImager imager, IControlArea controlArea, IChoice choice,
        TimeProvider clock, ILogger log, MoveTarget arrivals)
    {
        (this.work, this.choice, this.clock, this.log, this.imager) = (work, choice, clock, log, imager);
        marking = new LiveMarking(work, create, arrivals);
        conclusion = new LiveConclusion(work, imager, new DecisionStore(controlArea));
        drift = new ImageDrift(work, imager);
    }

    StoppedSnapshots Stopped => new(work, marking, conclusion, drift, imager, choice);

    public async Task<LiveStepReply> StepAsync(LiveStep step)
    {
        if (!LiveMark.TryParseTask(step.Task, out var host, out var operation))
        {
            throw Refusal.Invalid("'task' is not the id of a guest task.");
        }
        await SerializedAsync(() =>
        {
            if (step is not LiveStep.End end)
            {
                RefuseRepeated(step, operation);
                fresh.Add(operation);
                return marking.BeginAsync(step, new LiveMark(LiveKind.Unknown, host, operation));
            }
            fresh.Remove(operation);
            return end.How == LiveEnding.Abandoned ? EndAbandonedAsync(operation) : conclusion.EndAsync(operation, end.How);
        });
        return new LiveStepReply(step.Task);
    }

    public Task<VolumeInfo> TakeSnapshotAsync(VolumeChange.CreateSnapshot asked) =>
        RunOfflineAsync(asked, operation => Stopped.TakeAsync(asked, operation));

    public Task<VolumeInfo> RevertAsync(VolumeChange.Revert asked) =>
        RunOfflineAsync(asked, operation => Stopped.RevertAsync(asked, operation));

    /// <remarks>The copy is not serialized with other steps, so they do not wait for it.</remarks>
    public async Task<VolumeInfo> PullAsync(VolumeChange.Pull asked, IProgress<double>? progress)
    {
        var (operation, top) = (NewOperation(), Guid.Empty);
        try
        {
            var pull = new StoppedPull(work, marking, imager.Content, InternalSnapshots.Of(work, imager, asked.DropInternalSnapshots));
            top = await pull.RunAsync(asked, operation, progress ?? new Progress<double>());
        }
        finally
        {
            // No QEMU has updated the header, so conclude as Abandoned, which writes it.
            await SerializedAsync(
                () => Open().Contains(operation) ? conclusion.EndAsync(operation, LiveEnding.Abandoned) : Task.CompletedTask);
        }
        return work.Find($"{top}");
    }

    /// <summary>Runs throughout the term, and concludes operations whose volumes are not active on any host.</summary>
    public async Task RecoverAsync(CancellationToken stop)
    {
        using var ending = stop.Register(() => begun.TrySetResult());
        for (List<ulong> idle = []; ;)
        {
            begun = new(TaskCreationOptions.RunContinuationsAsynchronously);
            if (stop.IsCancellationRequested)
            {
                return;
            }
            if (Open() is [])
            {
                await begun.Task;
            }
            await Pause.ForAsync(PollInterval, clock, stop);
            // An operation must be idle in two successive polls, because a host activates a new volume only after its creation.
            idle = stop.IsCancellationRequested ? [] : await EndIdleAsync(idle);
        }
    }

    public Task RecoverOnceAsync() => EndIdleAsync(Open());

    /// <summary>R24: a node starts a guest's task without asking about its request id if there is no SPM, or if it is older.</summary>
    void RefuseRepeated(LiveStep step, ulong operation)
    {
        if (step is LiveStep.Overlays or LiveStep.Join or LiveStep.Enlarge && work.Remembers(operation))
        {
            throw Refusal.Conflict("this request has already taken effect, and was not executed again. Use a new request id.");
        }
    }

    ulong NewOperation() => BitConverter.ToUInt64(RandomIdentity.Bytes(choice, sizeof(ulong)));

    List<ulong> Open() => [.. work.Volumes.Select(volume => volume.Mark).Where(mark => mark is { Kind: not LiveKind.Unknown }).Select(mark => mark!.Operation).Distinct()];

    /// <param name="due">The operations that may be concluded if they are idle.</param>
    /// <returns>The operations whose volumes were not active on any host.</returns>
    async Task<List<ulong>> EndIdleAsync(List<ulong> due)
    {
        List<ulong> idle = [];
        foreach (var operation in Open())
        {
            try
            {
                if (await FindUsedAsync(operation) is not null)
                {
                    continue;
                }
                idle.Add(operation);
                if (due.Contains(operation))
                {
                    await SerializedAsync(() => RecoverIdleAsync(operation));
                }
            }
            catch (Exception later)
            {
                Defects.Note(later, "concluding a live operation");
                // Catch everything: one operation that cannot be concluded must not end the SPM's term.
                if (waitsFor.GetValueOrDefault(operation) != later.Message)
                {
                    log.Warn($"operation {operation:x16} was interrupted and is waiting: {waitsFor[operation] = later.Message}");
                }
            }
        }
        return idle;
    }

    /// <summary>The host's own last step may have been queued behind those of other hosts, and have ended the operation by now.</summary>
    async Task RecoverIdleAsync(ulong operation)
    {
        if (!fresh.Remove(operation) && Open().Contains(operation))
        {
            await EndAbandonedAsync(operation);
        }
    }

    /// <remarks>
    /// Checks for users before taking the hold: a restarting node does not restore a volume that another host holds at that moment.
    /// </remarks>
    async Task EndAbandonedAsync(ulong operation)
    {
        if (await FindUsedAsync(operation) is { } used)
        {
            throw Refusal.Conflict($"volume {used.Name} is still active on a host. 'spm volume info {Shell.Word(used.Name)}' shows "
                + "which one.");
        }
        await conclusion.EndAsync(operation, LiveEnding.Abandoned);
        log.Info($"operation {operation:x16} was interrupted and has been resolved according to its commit decision");
    }

    async Task<VolumeInfo?> FindUsedAsync(ulong operation)
    {
        foreach (var volume in conclusion.Involved(operation))
        {
            if ((await work.UsersAsync(volume)).Count > 0)
            {
                return volume;
            }
        }
        return null;
    }

    async Task<VolumeInfo> RunOfflineAsync(VolumeChange asked, Func<ulong, Task<Guid>> begin)
    {
        var (operation, top) = (NewOperation(), Guid.Empty);
        await SerializedAsync(async () =>
        {
            try
            {
                top = (StoppedSnapshots.TopOf(asked) is { } uuid ? work.Find(uuid) : null) switch
                {
                    null => await begin(operation),
                    { IsUsable: true, Mark: null } earlier => earlier.Uuid,
                    _ => throw Refusal.Conflict($"request {asked.Request} was interrupted, and the SPM is completing it or rolling it "
                        + "back. Try again in a few seconds.").Because(LiveMarks.Busy),
                };
            }
            finally
            {
                await conclusion.EndAsync(operation, LiveEnding.Settled);
            }
        });
        return work.Find($"{top}");
    }

    async Task SerializedAsync(Func<Task> step)
    {
        await stepping.WaitAsync();
        try
        {
            await step();
            // R1: even "nothing to do" may be reported only while the term is in effect.
            work.Fenced("marks");
        }
        finally
        {
            stepping.Release();
            begun.TrySetResult();
        }
    }
}
