using OvirtSpm.Coordination;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>R47: once the node has joined, starts the guests whose <see cref="BootStart"/> was deferred.</summary>
/// <remarks>If a guest has disks in several storage domains, each of their nodes tries, and the last one to join succeeds.</remarks>
sealed class DeferredStarts(AttachmentService disks, DomainDisks poolDisks, ErrorPolicyUpkeep errorPolicies)
{
    static readonly TimeSpan Poll = TimeSpan.FromSeconds(1), Retry = TimeSpan.FromSeconds(30);

    readonly LiveHost host = disks.Host;
    readonly Dictionary<Guid, Task> attempts = [];

    public Task RunAsync(CancellationToken stop) => disks.EveryAsync("starting deferred guests", Poll, () =>
    {
        // One start per poll spreads the load, and a start that hangs delays no other.
        if (host.Membership.IsValid && Environment.IsPrivilegedProcess && BootStart.AllDeferred().Find(IsDue) is { } start)
        {
            attempts[start.Domain.Uuid] = StartAsync(start, stop).NoteDefects("starting a deferred guest");
        }
        return Task.CompletedTask;
    }, stop);

    bool IsDue(BootStart start) =>
        attempts.GetValueOrDefault(start.Domain.Uuid) is not { IsCompleted: false } && poolDisks.Of(start.Domain).Count > 0;

    async Task StartAsync(BootStart start, CancellationToken stop)
    {
        Task<bool?> IsActiveAsync() => host.Guests.Libvirt!.IsActiveAsync(start.Domain.Uuid, stop);
        if (await IsActiveAsync() != false || start.DeferredAt is not { } deferredAt)
        {
            return;
        }
        try
        {
            if (start.IsWanted)
            {
                await errorPolicies.CorrectAsync(start.Domain);
                await host.Libvirt.StartAsync(start.Domain.Uuid);
                host.Log.Info($"started guest '{start.Domain.Name}', which was waiting for this node");
            }
        }
        catch (Refusal refused)
        {
            if (await IsActiveAsync() != false || start.DeferredAt is { } again && again != deferredAt)
            {
                await Pause.ForAsync(Retry, host.Clock, stop);
                return;
            }
            host.Log.Warn($"guest '{start.Domain.Name}' was waiting for this node, but cannot be started: {refused.Message}");
        }
        start.Clear();
    }
}
