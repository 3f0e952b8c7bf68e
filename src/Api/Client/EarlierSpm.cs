namespace OvirtSpm.Api.Client;

/// <summary>Reports that the SPM's release is too old for a request.</summary>
static class EarlierSpm
{
    /// <summary>Sends a request that earlier releases do not know.</summary>
    public static async Task<TReply> AskAsync<TReply>(IStoragePool pool, IPoolRequest<TReply> request, CancellationToken stop)
    {
        try
        {
            return await pool.AskAsync(request, null, stop);
        }
        catch (Refusal unknown) when (unknown.IsUnknownRoute && pool is NodeClient node)
        {
            throw (await node.AskAsync(new GetDomainRequest(), null, stop)).Space.State is null
                ? Refusal.Unsupported($"the node on '{(await node.StatusAsync()).Name}' runs an earlier release. Upgrade all hosts first.")
                : await RefusalAsync(pool, "does not have this command");
        }
    }

    /// <summary>
    /// Fails if the SPM runs an earlier release. Used by commands of which such a release would perform only the first step.
    /// </summary>
    public static async Task RefuseAsync(ConnectNode connect, NodeClient node, string lacks)
    {
        if (await FindAsync(connect, node) is not null)
        {
            throw await RefusalAsync(node, lacks);
        }
    }

    /// <returns>The name of the node's SPM if that runs an earlier release, which reports no domain state; otherwise null.</returns>
    public static async Task<string?> FindAsync(ConnectNode connect, NodeClient node)
    {
        await using var spm = await connect(node.Address).OnAsync((await node.StatusAsync()).LeaderId?.ToString());
        return await spm.StatusAsync() is { Space.State: null } status ? status.Name : null;
    }

    /// <param name="lacks">What the SPM's release lacks, such as "has no quick takeover".</param>
    public static async Task<Refusal> RefusalAsync(IStoragePool pool, string lacks)
    {
        var name = pool is NodeClient node && (await node.HostsAsync()).FirstOrDefault(host => host.Role == "spm") is { } spm
            ? $" '{spm.Name}'" : "";
        return Refusal.Unsupported($"the SPM{name} runs an earlier release, which {lacks}. Upgrade all hosts first.");
    }
}
