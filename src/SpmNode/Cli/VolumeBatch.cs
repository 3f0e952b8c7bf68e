namespace OvirtSpm.SpmNode.Cli;

/// <summary>Creates the further volumes of <c>--count</c>, after the first has shown that the request is valid.</summary>
static class VolumeBatch
{
    /// <param name="numbered">Returns the request for a volume's number, from 2 on.</param>
    public static async Task<IReadOnlyList<VolumeReply>> CreateAsync(
        IStoragePool pool, int count, CancellationToken stop, Func<int, CreateVolumeRequest> numbered)
    {
        var requests = Enumerable.Range(2, count - 1).Select(number => numbered(number) with { Volume = $"{Guid.NewGuid()}" });
        if (pool is NodeClient)
        {
            return await Task.WhenAll(requests.Select(request => pool.AskAsync(request, null, stop)));
        }
        // Without a node, each request is a term as SPM of its own.
        List<VolumeReply> created = [];
        foreach (var request in requests)
        {
            created.Add(await pool.AskAsync(request, null, stop));
        }
        return created;
    }
}
