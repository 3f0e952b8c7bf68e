namespace OvirtSpm.Coordination.Hosts;

/// <summary>R38: the only trigger of automatic fencing. It is used by requests that write to a disk or delete it.</summary>
/// <param name="tryFence">Fences a host if it is silent, and returns whether its volumes were released.</param>
sealed class DiskClaims(Func<int, Task<bool>> tryFence)
{
    /// <summary>For storage and commands that cannot fence.</summary>
    public static DiskClaims WithoutFencing { get; } = new(_ => Task.FromResult(false));

    /// <summary>Whether this host has a fence agent for another one. The SPM is expected to have the same.</summary>
    public Func<HostRecord, bool> CanFence { get; init; } = _ => false;

    public Task<bool> TryFenceAsync(int host) => tryFence(host);

    /// <summary>Runs a request, and repeats it if the hosts that blocked it could be fenced.</summary>
    /// <remarks>A request that fails for another reason fences no host, and the request holds no lock while an agent runs.</remarks>
    public async Task<T> RunAsync<T>(Func<Task<T>> request)
    {
        for (HashSet<int> tried = []; ;)
        {
            try
            {
                return await request();
            }
            catch (Refusal blocked) when (blocked.BlockedBy.Count > 0)
            {
                foreach (var host in blocked.BlockedBy)
                {
                    if (!tried.Add(host) || !await tryFence(host))
                    {
                        throw;
                    }
                }
            }
        }
    }
}
