using OvirtSpm.Formats.Journal;

namespace OvirtSpm.Node.Offline;

/// <summary>One of the two domains of a move.</summary>
/// <param name="Path">The domain's location, as the user specified it.</param>
/// <param name="Storage">Disposed with this object.</param>
sealed record MoveEnd(
    string Path, IDisposable Storage, Func<Task<Guid>> IdentifyAsync,
    Func<OfflinePorts, bool, CancellationToken, Task<OfflinePool>> OpenAsync)
    : IDisposable
{
    public void Dispose() => Storage.Dispose();
}

/// <summary>Moves a volume between two domains, as the SPM of both for as long as that takes.</summary>
static class OfflineMove
{
    /// <exception cref="Refusal">A node is the SPM of either domain, or the volume cannot be moved.</exception>
    public static async Task<VolumeReply> RunAsync(
        MoveEnd from, MoveEnd to, OfflinePorts ports, string reference, bool wait, IProgress<double> progress, CancellationToken stop)
    {
        // Check before acquiring any lease: if both ends were the same domain, the second acquisition would wait for the first.
        var (here, there) = (await from.IdentifyAsync(), await to.IdentifyAsync());
        if (here == there)
        {
            throw Refusal.Invalid($"{from.Path} and {to.Path} both contain domain {here}: a volume can only be moved to another domain.");
        }
        await using var source = await OpenAsync(from, ports, wait, stop);
        await using var target = await OpenAsync(to, ports, wait, stop);
        var id = new RequestId(0, RandomIdentity.Guid(ports.Choice), 1);
        return await target.Pool.ReceiveVolumeAsync(source.Pool.Leaving(id), reference, $"{id}", progress, stop);
    }

    static async Task<OfflinePool> OpenAsync(MoveEnd end, OfflinePorts ports, bool wait, CancellationToken stop)
    {
        try
        {
            return await end.OpenAsync(ports, wait, stop);
        }
        catch (Refusal refused) when (refused.Code == RefusalCode.Conflict)
        {
            throw Refusal.Conflict($"{end.Path}: {refused.Message} With paths, a move needs exclusive access to both domains; "
                + "while their nodes are running, use --url and --to-url instead.");
        }
    }
}
