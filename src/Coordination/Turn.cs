namespace OvirtSpm.Coordination;

/// <summary>A count of a semaphore that has been acquired. Disposing it releases that count, so dispose it exactly once.</summary>
readonly struct Turn(SemaphoreSlim semaphore) : IDisposable
{
    public void Dispose() => semaphore.Release();
}

static class Turns
{
    /// <summary>Waits for the semaphore. Like <c>lock</c>, a <c>using</c> of the result holds it for a block, which may await.</summary>
    public static async ValueTask<Turn> EnterAsync(this SemaphoreSlim semaphore, CancellationToken stop = default)
    {
        await semaphore.WaitAsync(stop);
        return new Turn(semaphore);
    }
}
