namespace OvirtSpm.Coordination.Hosts;

/// <summary>R38: triggers the automatic fencing for requests that write to a disk or delete it.</summary>
/// <param name="tryFence">Fences a host if it is silent, and returns whether its volumes were released.</param>
sealed class DiskClaims(Func<int, Task<bool>> tryFence)
{
    static readonly AsyncLocal<Suspension?> suspension = new();

    /// <summary>For storage and commands that cannot fence.</summary>
    public static DiskClaims WithoutFencing { get; } = new(_ => Task.FromResult(false));

    /// <summary>Whether this host has a fence agent for another one. The SPM is expected to have the same.</summary>
    public Func<HostRecord, bool> CanFence { get; init; } = _ => false;

    /// <summary>Why one of this host's fence files for another host cannot be used; null if all can. No agent is run.</summary>
    public Func<HostRecord, string?> WhyUnusable { get; init; } = _ => null;

    /// <summary>R59: whether this node has proven that the host with an id is off.</summary>
    public Func<int, bool> IsOff { get; init; } = _ => false;

    /// <summary>R64: whether this node has found that the host with an id hangs.</summary>
    public Func<int, bool> IsHung { get; init; } = _ => false;

    /// <summary>R65: asks a host's node whether it has lost its host id.</summary>
    public Func<HostRecord, Task<HostSign>> ProbeAsync { get; init; } = _ => Task.FromResult(HostSign.Unknown);

    /// <summary>H20: the caller, and whatever it calls, fences no host until the result is disposed of.</summary>
    public static IDisposable Suspend() => suspension.Value = new Suspension();

    public Task<bool> TryFenceAsync(int host) => suspension.Value is { HasEnded: false } ? Task.FromResult(false) : tryFence(host);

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
                    if (!tried.Add(host) || !await TryFenceAsync(host))
                    {
                        throw;
                    }
                }
            }
        }
    }

    /// <summary>A loop that the caller has started inherits this object, and must be able to fence afterwards.</summary>
    sealed class Suspension : IDisposable
    {
        public bool HasEnded { get; private set; }

        public void Dispose() => HasEnded = true;
    }
}
