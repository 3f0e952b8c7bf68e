namespace OvirtSpm.Node.Offline;

/// <summary>Holds an offline host id for the duration of one command, without the SPM lease.</summary>
static class OfflineHost
{
    public static async Task<T> RunAsync<T>(
        IControlArea domain, OfflinePorts ports, Func<IControlArea, Membership, Task<T>> act, CancellationToken stop)
    {
        var membership = await OfflineJoin.JoinAsync(domain, ports, new OfflineRetry(ports, stop), stop);
        using var renewing = new CancellationTokenSource();
        var renewal = membership.Keeper!.RunAsync(renewing.Token);
        try
        {
            await domain.AdoptActivationsAsync(membership);
            return await act(domain, membership);
        }
        finally
        {
            renewing.Cancel();
            await renewal;
            await membership.LeaveAsync();
        }
    }
}
