namespace OvirtSpm.SpmNode.Cli;

/// <summary>Creates the further volumes of <c>--count</c>, after the first has shown that the request is valid.</summary>
static class VolumeBatch
{
    /// <summary>The SPM commits these together, and needs memory for each while it waits.</summary>
    const int AtOnce = 32;

    /// <param name="numbered">Returns the request for a volume's number, from 2 on.</param>
    public static async Task<IReadOnlyList<VolumeReply>> CreateAsync(
        IStoragePool pool, int count, CancellationToken stop, Func<int, CreateVolumeRequest> numbered)
    {
        var requests = Enumerable.Range(2, count - 1).Select(number => numbered(number) with { Volume = $"{Guid.NewGuid()}" });
        List<VolumeReply> created = [];
        // Without a node, each request is a term as SPM of its own.
        foreach (var some in requests.Chunk(pool is NodeClient ? AtOnce : 1))
        {
            created.AddRange(await Task.WhenAll(some.Select(request => pool.AskAsync(request, null, stop))));
        }
        return created;
    }
}
