using System.Runtime.CompilerServices;

namespace OvirtSpm.Node.Auth;

/// <summary>Fetches the CA key from the pool's other hosts, only over mutual TLS.</summary>
/// <param name="spm">The host id of the SPM, which creates the key.</param>
sealed class AuthorityKeys(IMembers members, Membership membership, Func<int?> spm)
{
    /// <summary>
    /// How many hosts a follower asks in one attempt. In a new pool, each host would otherwise connect to all that lack the key, too.
    /// </summary>
    const int MostAsked = 8;

    static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    readonly HttpClient http = new(new MemberHandler(members)) { Timeout = RequestTimeout };
    readonly Dictionary<int, long> askedIn = [];
    long attempt;

    /// <returns>The key from each live host that has one.</returns>
    public async IAsyncEnumerable<string> AskAsync([EnumeratorCancellation] CancellationToken stop)
    {
        var (self, leader) = (membership.Identity.HostId, spm());
        var live = (membership.Keeper?.Hosts.Snapshot() ?? []).Where(host => host.Id != self && host.State == HostState.Live);
        var turns = live.OrderBy(host => (host.Id != leader, askedIn.GetValueOrDefault(host.Id))).ToList();
        attempt++;
        foreach (var host in leader == self ? turns : turns.Take(MostAsked))
        {
            askedIn[host.Id] = attempt;
            if (membership.RecordOf(host.Id, host.Generation)?.Url is { Length: > 0 } url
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
