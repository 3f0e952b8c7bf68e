using System.Net.Security;
using Microsoft.Extensions.Logging;
using OvirtSpm.Coordination.Grants;
using OvirtSpm.Linux.Processes;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Node.Auth;

/// <summary>Sees to it that this host can show people something that they trust: the first SPM makes the authority, the other hosts get its key from each other.</summary>
/// <remarks>Its certificate stands on the LUN. The key lies in <c>identity</c> of the state directory of each host, and on no LUN.</remarks>
/// <param name="leading">The pool, while this host is its SPM.</param>
/// <param name="others">Asks the other hosts, the SPM first, for the key; each answer as it comes.</param>
/// <param name="names">Of this host.</param>
sealed class AuthorityKeeper(
    IControlArea ground, string state, Func<ILeadingPool?> leading, Func<CancellationToken, IAsyncEnumerable<string>> others,
    Func<IReadOnlyCollection<string>> names,
    TimeProvider clock, ILogger log) : IRemoteAuth
{
    /// <summary>While this host has no key, and while it has.</summary>
    static readonly TimeSpan Seeking = TimeSpan.FromSeconds(2), Looking = TimeSpan.FromSeconds(3);

    /// <summary>Names and addresses of a host change.</summary>
    static readonly TimeSpan SignEvery = TimeSpan.FromDays(1);

    /// <summary>Where several hosts start at once, one asks before the other has it.</summary>
    const int PatientLooks = 15;

    readonly AccessStore store = new(ground);
    readonly TokenValidator tokens = new(new AccessStore(ground), clock);
    readonly SemaphoreSlim one = new(1);
    volatile Authority? own;
    volatile SslStreamCertificateContext? signed;
    long signedAt;
    int inVain;

    public SslStreamCertificateContext? Shown => Instead?.Context ?? signed;

    public SslStreamCertificateContext? Signed => signed;

    /// <summary>Shown to people in place of what the authority signs.</summary>
    public OwnCertificate? Instead { get; init; }

    public string? Key => own?.Key;

    /// <summary>What people have to trust; null as long as this host does not have the key.</summary>
    public AuthorityReply? Trusted => own?.Reply;

    /// <summary>For people; null when all is well.</summary>
    public string? Problem => inVain > PatientLooks
        ? "remote clients cannot be served: no running host has the key of the pool's CA. Start the hosts that had it, or create a new CA "
            + "with 'spm access ca --renew'"
        : null;

    public ValueTask<Caller?> FindAsync(AccessToken token) => tokens.FindAsync(token);

    public async Task<AccessCopy> CopyAsync() => own is { } authority
        ? new(authority.Certificate, authority.Key,
            [.. (await store.ReadGrantsAsync()).Select(grant => grant.Copies.Newest).OfType<GrantRecord>()])
        : throw Refusal.Unavailable("this node does not have the pool's CA key yet.");

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await LookAsync(stop);
            }
            catch (Exception later) when (later is IOException or Refusal or UnauthorizedAccessException)
            {
                log.Say($"the pool's CA: {later.Message}");
            }
            await Task.Delay(own is null ? Seeking : Looking, clock, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public async Task<AuthorityReply> RenewAsync()
    {
        AuthorityReply made;
        await one.WaitAsync();
        try
        {
            var before = (await store.ReadAuthorityAsync()).Newest;
            made = (await MakeAsync(GrantList.PinOf(before), Authority.Create(ground.Superblock.Pool))).Reply;
        }
        finally
        {
            one.Release();
        }
        // Whoever hears of it may go to any host.
        await Task.Delay(Looking + Seeking, clock);
        return made;
    }

    async Task LookAsync(CancellationToken stop)
    {
        await one.WaitAsync(stop);
        try
        {
            if ((await store.ReadAuthorityAsync()).Newest is not { } record)
            {
                if (leading() is not null)
                {
                    // Also where both copies were damaged: with the former key every token stays what it is.
                    await MakeAsync(null, Authority.Create(ground.Superblock.Pool, Former()));
                }
                return;
            }
            var pin = GrantList.PinOf(record)!;
            if (own?.Pin != pin || !own.Certificate.AsSpan().SequenceEqual(record.Certificate))
            {
                var found = Read(pin, record.Certificate) ?? await AskAsync(record.Certificate, stop);
                inVain = found is null ? inVain + 1 : 0;
                if (found is null)
                {
                    return;
                }
                Use(found);
            }
            if (!own!.HasKeyUsage && leading() is not null)
            {
                // With the same key and name: tokens stay valid, and so do copies of the former certificate.
                await MakeAsync(pin, Authority.Create(ground.Superblock.Pool, own.Key));
            }
            if (clock.GetElapsedTime(signedAt) >= SignEvery)
            {
                Sign();
            }
        }
        finally
        {
            one.Release();
        }
    }

    /// <summary>The key is safe here before the LUN names it.</summary>
    async Task<Authority> MakeAsync(string? replaces, Authority made)
    {
        PrivateFile.Write(FileOf(made.Pin), made.Key);
        await (leading() ?? throw Refusal.NotLeader(
            "this host is no longer the SPM. Try again.")).SetAuthorityAsync(made.Certificate, replaces);
        inVain = 0;
        Use(made);
        return made;
    }

    async Task<Authority?> AskAsync(byte[] certificate, CancellationToken stop)
    {
        await foreach (var key in others(stop))
        {
            if (Authority.Of(key, certificate) is { } found)
            {
                PrivateFile.Write(FileOf(found.Pin), key);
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

    void Sign() => (signed, signedAt) = (own!.Sign(names(), clock.GetUtcNow()), clock.GetTimestamp());

    Authority? Read(string pin, byte[] certificate) => File.Exists(FileOf(pin)) ? Authority.Of(File.ReadAllText(FileOf(pin)), certificate) : null;

    string? Former() => Files().MaxBy(File.GetLastWriteTimeUtc) is { } file ? File.ReadAllText(file) : null;

    string Folder => Path.Combine(state, "identity");

    /// <summary>A state directory may have served another pool.</summary>
    string Prefix => $"authority-{ground.Superblock.Pool:N}-";

    string FileOf(string pin) => Path.Combine(Folder, $"{Prefix}{pin}.key");

    IEnumerable<string> Files() => Directory.Exists(Folder) ? Directory.EnumerateFiles(Folder, Prefix + "*.key") : [];
}
