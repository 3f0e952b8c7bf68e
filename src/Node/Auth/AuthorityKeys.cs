using System.Runtime.CompilerServices;

namespace OvirtSpm.Node.Auth;

/// <summary>Fetches the CA key from the pool's other hosts, only over mutual TLS.</summary>
sealed class AuthorityKeys(IMembers members, Membership membership)
{
    static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    readonly HttpClient http = new(new MemberHandler(members)) { Timeout = RequestTimeout };

    /// <returns>The key from each live host that has one.</returns>
    public async IAsyncEnumerable<string> AskAsync([EnumeratorCancellation] CancellationToken stop)
    {
        foreach (var host in membership.Keeper?.Hosts.Snapshot() ?? [])
        {
            if (host.Id != membership.Identity.HostId && host.State == HostState.Live && membership.RecordOf(host.Id, host.Generation)?.Url is { Length: > 0 } url
                && Uri.TryCreate(url, UriKind.Absolute, out var address) && members.SpeaksTls(address.IdnHost, address.Port)
                && await AskAsync(RequestTarget.At(url, "/v1/authority/key"), stop) is { } key)
            {
                yield return key;
            }
        }
    }

    /// <returns>The CA key; null if that host does not have it or does not respond.</returns>
    async Task<string?> AskAsync(Uri address, CancellationToken stop)
    {
        try
        {
            using var response = await http.GetAsync(address, stop);
            return response.IsSuccessStatusCode ? await response.Content.ReadAsStringAsync(stop) : null;
        }
        catch (Exception silent) when (silent is HttpRequestException or IOException or OperationCanceledException)
        {
            return null;
        }
    }
}
