using OvirtSpm.Coordination;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>Held while a disk is plugged in. It has an attachment before it has a drive, and would look unplugged.</summary>
sealed class PlugLock
{
    readonly SemaphoreSlim gate = new(1);

    public bool IsHeld => gate.CurrentCount == 0;

    public async Task<T> RunAsync<T>(Func<Task<T>> change)
    {
        using var turn = await gate.EnterAsync();
        return await change();
    }

    public Task RunAsync(Func<Task> change) => RunAsync(async () =>
    {
        await change();
        return true;
    });
}
