using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm host fence</c>. R65: a host keeps its power if it can withdraw from every domain that it has lost.</summary>
static class OperatorFence
{
    /// <summary>Allows for four agent calls (status, off, status, on), and for observing the host id for 3 T (R39).</summary>
    static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);

    public static async Task<FenceHostReply> RunAsync(string host, string url)
    {
        var request = new FenceHostRequest(Force: true) { Host = host };
        if (DomainRoute.Current is not { IsNamed: false, All: [_, _, ..] domains })
        {
            return await AskAsync(url, request);
        }
        // Each domain has its own host ids.
        var name = await NameOfAsync(url, host);
        var tries = await Task.WhenAll(domains.Select(domain => TryWithdrawAsync(domain.Url, request with { Host = name })));
        var withdrawals = tries.Select(one => one.Reply).OfType<FenceHostReply>().ToList();
        if (withdrawals is [])
        {
            return await AskAsync(url, request);
        }
        if (Array.Find(tries, one => one.IsBlocked).Url is { } blocked)
        {
            return await AskAsync(blocked, request with { Host = name });
        }
        return withdrawals[0] with { Volumes = withdrawals.Sum(reply => reply.Volumes) };
    }

    public static string Describe(FenceHostReply reply)
    {
        var released = $"{reply.Volumes} {(reply.Volumes == 1 ? "volume" : "volumes")} released";
        if (reply.Withdrawn == true)
        {
            return $"{Advice.Withdrawn(reply.Name)}. {released}";
        }
        var problem = reply.Problem is { } why ? $". It is still off: {why}" : "";
        return $"'{reply.Name}' (host id {reply.HostId}) was fenced: {released}{problem}";
    }

    static async Task<FenceHostReply> AskAsync(string url, FenceHostRequest request)
    {
        await using var node = TokenClient.OfUser(url, Limit);
        return await node.AskAsync(request);
    }

    static async Task<string> NameOfAsync(string url, string host)
    {
        await using var node = TokenClient.OfUser(url, Limit);
        var hosts = await node.HostsAsync();
        return hosts.Any(one => one.Name == host) ? host : hosts.FirstOrDefault(one => $"{one.HostId}" == host)?.Name ?? host;
    }

    /// <returns>The withdrawal, or else whether the host may have lost that domain without being able to withdraw from it.</returns>
    static async Task<(string Url, FenceHostReply? Reply, bool IsBlocked)> TryWithdrawAsync(string url, FenceHostRequest request)
    {
        try
        {
            return (url, await AskAsync(url, request with { Withdraw = [] }), false);
        }
        catch (Refusal refused)
        {
            return (url, null, refused is { Code: RefusalCode.Conflict, Reason: not WithdrawReply.StorageWorks });
        }
    }
}
