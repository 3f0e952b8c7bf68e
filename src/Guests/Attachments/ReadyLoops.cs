using OvirtSpm.Coordination;

namespace OvirtSpm.Guests.Attachments;

/// <summary>Runs periodic services from the time that the node has restored its attachments.</summary>
static class ReadyLoops
{
    static readonly TimeSpan ReadyPoll = TimeSpan.FromSeconds(1);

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
}
