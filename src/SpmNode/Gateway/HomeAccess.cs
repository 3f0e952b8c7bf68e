using System.Net.Security;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using OvirtSpm.Api.Http;
using OvirtSpm.Coordination;
using OvirtSpm.Node.Auth;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.SpmNode.Gateway;

/// <summary>The home domain's tokens and CA. A copy on this host keeps them valid while that domain hangs.</summary>
/// <param name="names">The names to include in this host's certificate.</param>
sealed class HomeAccess(NodeLinks nodes, HostDomain home, Func<IReadOnlyCollection<string>> names, ILogger log) : IRemoteAuth
{
    static readonly TimeSpan RefreshEvery = TimeSpan.FromSeconds(3), GuessPause = TimeSpan.FromMilliseconds(200);

    readonly string file = Path.Combine(home.Options.State, "identity", "gateway.json");
    readonly OwnCertificate? instead = home.Options is { TlsCertificate: { } certificate, TlsKey: { } key } ? new(certificate, key) : null;
    readonly SemaphoreSlim wanted = new(1);
    volatile TaskCompletionSource nextRefresh = new(TaskCreationOptions.RunContinuationsAsynchronously);
    volatile Known? known;
    string? saved;

    public SslStreamCertificateContext? WebCertificate => instead?.Context ?? PoolCertificate;

    public SslStreamCertificateContext? PoolCertificate => known?.Signed;

    public string? Key => null;

    public AuthorityReply Authority => known?.Authority
        ?? throw Refusal.Unavailable($"the node of domain '{home.Name}' has not provided the pool's CA yet. See 'spm status'.");

    public Task<AuthorityReply> RenewAsync() => throw new InvalidOperationException("only an SPM renews the CA");

    public async ValueTask<Caller?> FindAsync(AccessToken token)
    {
        if (Match(token) is null)
        {
            // The token may be newer than the copy, so refresh it.
            var refreshed = nextRefresh.Task;
            _ = wanted.CurrentCount == 0 ? wanted.Release() : 0;
            await Task.WhenAny(refreshed, Task.Delay(DomainQuery.Timeout));
        }
        return Match(token);
    }

    public void Load()
    {
        try
        {
            Use(File.Exists(file) ? saved = File.ReadAllText(file) : null);
        }
        catch (Exception damaged) when (damaged is JsonException or IOException)
        {
            log.Warn($"{file} is damaged, and will be replaced: {damaged.Message}");
        }
    }

    /// <remarks>Until the home domain's node has answered once, it is presumably still starting.</remarks>
    public Task RunAsync(CancellationToken stop) => new BackgroundLoops(TimeProvider.System, log) { IsExcused = () => known is null }
        .EveryAsync("copying the tokens", GuessPause, () => RefreshAsync(stop), stop);

    /// <remarks>Requests have no timeout, so that they do not pile up while the storage hangs.</remarks>
    async Task RefreshAsync(CancellationToken stop)
    {
        await wanted.WaitAsync(known is null ? GuessPause : RefreshEvery, stop);
        var refresh = nextRefresh;
        nextRefresh = new(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            Use(await nodes.GetAsync(home, AccessCopy.Route, NodeLinks.Gateway, stop));
        }
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            throw Refusal.Unavailable($"tokens are checked against the last copy: {failed.Message}");
        }
        finally
        {
            refresh.SetResult();
        }
    }

    Caller? Match(AccessToken token) =>
        TokenValidator.CallerOf(known?.Copy.Grants.FirstOrDefault(grant => grant.Number == token.Number), token, DateTimeOffset.UtcNow);

    void Use(string? text)
    {
        var now = DateTimeOffset.UtcNow;
        // The host certificate is reissued daily, because the host's names and addresses can change.
        if (text is null || text == saved && known?.Day == now.Date
            || JsonSerializer.Deserialize<AccessCopy>(text, WireJson.Options) is not { Key: { }, Certificate: { }, Grants: { } } copy)
        {
            return;
        }
        using var authority = Node.Auth.Authority.Of(copy.Key, copy.Certificate) ?? throw new IOException("the CA's key does not match.");
        known = new Known(copy, authority.Reply, authority.Sign(names(), now), now.Date);
        if (text != saved)
        {
            // Delete first: if the write fails on a full disk, a restart must not bring a revoked token back.
            File.Delete(file);
            PrivateFile.Write(file, text);
            saved = text;
        }
    }

    sealed record Known(AccessCopy Copy, AuthorityReply Authority, SslStreamCertificateContext Signed, DateTime Day);
}
