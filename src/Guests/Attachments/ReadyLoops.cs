using OvirtSpm.Coordination;

namespace OvirtSpm.Guests.Attachments;

/// <summary>Runs periodic services from the time that the node has restored its attachments.</summary>
static class ReadyLoops
{
    static readonly TimeSpan ReadyPoll = TimeSpan.FromSeconds(1);

    /// <summary>After a restart of the node, a guest may be waiting for the end of its migration.</summary>
    static readonly TimeSpan RestoredPoll = TimeSpan.FromMilliseconds(100);

    public static Task EveryAsync(this AttachmentService disks, string name, TimeSpan pause, Func<Task> step, CancellationToken stop) =>
        disks.EveryAsync(name, () => pause, step, stop);

    public static Task EveryAsync(this AttachmentService disks, string name, Func<TimeSpan> pause, Func<Task> step, CancellationToken stop)
    {
        var isReady = false;
        return disks.Host.Loops.EveryAsync(name, () => isReady ? pause() : ReadyPoll, StepAsync, stop);

        Task StepAsync()
        {
            isReady = disks.IsReady;
            return isReady ? step() : Task.CompletedTask;
        }
    }

    /// <summary>Runs the step after each change of the attachments or of a watched guest, and at the latest after the pause.</summary>
    public static async Task OnChangeAsync(
        this AttachmentService disks, string name, Func<TimeSpan> pause, Func<Task> step, CancellationToken stop)
    {
        var wakeup = new Wakeup(disks.Host.Clock);
        disks.List.Changed += wakeup.Set;
        disks.Host.Guests.Changed += wakeup.Set;
        var isReady = false;
        await disks.Host.Loops.EveryAsync(name, TimeSpan.Zero, StepAsync, stop);
        disks.List.Changed -= wakeup.Set;
        disks.Host.Guests.Changed -= wakeup.Set;

        async Task StepAsync()
        {
            await wakeup.WaitAsync(isReady ? pause() : StartPoll(), stop);
            isReady = disks.IsReady;
            await (isReady ? step() : Task.CompletedTask);
        }

        TimeSpan StartPoll() => disks.List.All.IsEmpty ? ReadyPoll : RestoredPoll;
    }
}
