using System.Net.Security;
using Microsoft.Extensions.Logging;
using OvirtSpm.Coordination.Grants;
using OvirtSpm.Linux.Processes;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Node.Auth;

/// <summary>
/// Keeps this host supplied with a server certificate. The first SPM creates the pool's CA, and the other hosts fetch its key from each
/// other.
/// </summary>
/// <remarks>
/// The CA certificate is stored on the LUN. The private key never is: each host keeps it under <c>identity</c> in its state directory.
/// </remarks>
/// <param name="leading">The pool, while this host is its SPM.</param>
/// <param name="others">Requests the key from the other hosts in turn, and yields each reply.</param>
/// <param name="names">Returns this host's names and addresses.</param>
sealed class AuthorityKeeper(
    IControlArea controlArea, string state, Func<ILeadingPool?> leading, Func<CancellationToken, IAsyncEnumerable<string>> others,
    Func<IReadOnlyCollection<string>> names,
    TimeProvider clock, ILogger log) : IRemoteAuth
{
    /// <summary>The poll intervals before and after this host has obtained the CA key.</summary>
    static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2), PollInterval = TimeSpan.FromSeconds(3);

    /// <summary>The certificate is reissued regularly, because a host's names and addresses can change.</summary>
    static readonly TimeSpan SignEvery = TimeSpan.FromDays(1);

    /// <summary>Failed attempts before a warning. When hosts start together, one may request the key before another has it.</summary>
    const int WarnAfterAttempts = 15;

    readonly AccessStore store = new(controlArea);
    readonly TokenValidator tokens = new(new AccessStore(controlArea), clock);
    readonly SemaphoreSlim one = new(1);
    volatile Authority? own;
    volatile SslStreamCertificateContext? signed;
    DateTimeOffset signedAt;
    int failures;

    public SslStreamCertificateContext? WebCertificate => Custom?.Context ?? signed;

    public SslStreamCertificateContext? PoolCertificate => signed;

    /// <summary>The administrator's certificate, which browsers get instead of the one signed by the pool's CA.</summary>
    public OwnCertificate? Custom { get; init; }

    public string? Key => own?.Key;

    /// <summary>The CA certificate for clients; null until this host has the CA key.</summary>
    public AuthorityReply? Trusted => own?.Reply;

    /// <summary>A warning for the operator; null if there is no problem.</summary>
    public string? Problem => failures > WarnAfterAttempts
        ? "remote clients cannot be served: no running host has the key of the pool's CA. Start the hosts that had it, or create a new CA "
            + "with 'spm access ca --renew'"
        : null;

    public ValueTask<Caller?> FindAsync(AccessToken token) => tokens.FindAsync(token);

    public async Task<AccessCopy> CopyAsync() => own is { } authority
        ? new(authority.Certificate, authority.Key,
            [.. (await store.ReadGrantsAsync()).Select(grant => grant.Copies.Newest).OfType<GrantRecord>()])
        : throw Refusal.Unavailable("this node does not have the pool's CA key yet.");

    public Task RunAsync(BackgroundLoops loops, CancellationToken stop) =>
        loops.EveryAsync("certificate authority", () => own is null ? RetryInterval : PollInterval, () => RefreshAsync(stop), stop);

    /// <summary>Creates the CA of a new pool now, for a request that arrives before the next poll.</summary>
    public async Task CreateIfMissingAsync()
    {
        if (own is null && leading() is not null && (await store.ReadAuthorityAsync()).Newest is null)
        {
            await RefreshAsync(CancellationToken.None);
        }
    }

    public async Task<AuthorityReply> RenewAsync()
    {
        AuthorityReply made;
        using (await one.EnterAsync())
        {
            var before = (await store.ReadAuthorityAsync()).Newest;
            made = (await InstallAsync(GrantList.PinOf(before), Authority.Create(controlArea.Superblock.Pool))).Reply;
        }
        // Give all hosts time to switch to the new CA, because the caller may contact any of them next.
        await Task.Delay(PollInterval + RetryInterval, clock);
        return made;
    }

    internal async Task RefreshAsync(CancellationToken stop)
    {
        using var turn = await one.EnterAsync(stop);
        if ((await store.ReadAuthorityAsync()).Newest is not { } record)
        {
            if (leading() is not null)
            {
                // This also covers damage to both copies. Reusing the previous key then keeps all tokens valid.
                await InstallAsync(null, Authority.Create(controlArea.Superblock.Pool, Former()));
            }
            return;
        }
        if (own is null || !own.Certificate.AsSpan().SequenceEqual(record.Certificate))
        {
            var found = Read(GrantList.PinOf(record)!, record.Certificate) ?? await FetchAsync(record.Certificate, stop);
            failures = found is null ? failures + 1 : 0;
            if (found is null)
            {
                return;
            }
            Use(found);
        }
        if (!own!.HasKeyUsage && leading() is not null)
        {
            // Reissue the CA with the same key and name, so that tokens and copies of the old certificate stay valid.
            await InstallAsync(own.Pin, Authority.Create(controlArea.Superblock.Pool, own.Key));
        }
        // The certificate's dates are on the wall clock, which may be corrected in either direction.
        if ((clock.GetUtcNow() - signedAt).Duration() >= SignEvery)
        {
            Sign();
        }
    }

    /// <summary>Saves the key locally before it publishes the certificate, so that a crash cannot leave a CA without a key.</summary>
    async Task<Authority> InstallAsync(string? replaces, Authority made)
    {
        PrivateFile.Write(FileOf(made.Pin), made.Key);
        await (leading() ?? throw Refusal.NotLeader(
            "this host is no longer the SPM. Try again.")).SetAuthorityAsync(made.Certificate, replaces);
        failures = 0;
        Use(made);
        return made;
    }

    async Task<Authority?> FetchAsync(byte[] certificate, CancellationToken stop)
    {
        await foreach (var key in others(stop))
        {
            if (Authority.Of(key, certificate) is { } found)
            {
                TrySave(found);
                return found;
            }
        }
        return null;
    }

    void Use(Authority found)
    {
        own = found;
        Sign();
        foreach (var old in Files().Where(file => file != FileOf(found.Pin)))
        {
            File.Delete(old);
        }
    }

    void Sign()
    {
        var now = clock.GetUtcNow();
        (signed, signedAt) = (own!.Sign(names(), now), now);
    }

    /// <summary>A fetched key can be fetched again, so it is used even if it cannot be saved.</summary>
    void TrySave(Authority found)
    {
        try
        {
            PrivateFile.Write(FileOf(found.Pin), found.Key);
        }
        catch (IOException failed) when (StateDirectory.IsUnwritable(failed))
        {
            log.Warn($"the key of the pool's CA could not be saved: {failed.Message}");
        }
    }

    Authority? Read(string pin, byte[] certificate) => File.Exists(FileOf(pin)) ? Authority.Of(File.ReadAllText(FileOf(pin)), certificate) : null;

    string? Former() => Files().MaxBy(File.GetLastWriteTimeUtc) is { } file ? File.ReadAllText(file) : null;

    string Folder => Path.Combine(state, "identity");

    /// <summary>Includes the pool's UUID, because the state directory may have been used for another pool.</summary>
    string Prefix => $"authority-{controlArea.Superblock.Pool:N}-";

    string FileOf(string pin) => Path.Combine(Folder, $"{Prefix}{pin}.key");

    IEnumerable<string> Files() => Directory.Exists(Folder) ? Directory.EnumerateFiles(Folder, Prefix + "*.key") : [];
}
