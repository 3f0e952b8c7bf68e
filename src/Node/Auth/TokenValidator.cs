using System.Collections.Concurrent;
using System.Security.Cryptography;

namespace OvirtSpm.Node.Auth;

/// <summary>Validates tokens against the stored grants, which are cached for a few seconds.</summary>
sealed class TokenValidator(AccessStore store, TimeProvider clock)
{
    /// <summary>How long a revoked token stays valid in the cache, provided that the storage responds.</summary>
    static readonly TimeSpan CacheTime = TimeSpan.FromSeconds(5);

    /// <summary>The cache time when a token does not match. It is short, so that a new token works almost immediately.</summary>
    static readonly TimeSpan MissCacheTime = TimeSpan.FromMilliseconds(200);

    /// <summary>After this wait the cached grant is used, so that hung storage does not lock out known users.</summary>
    static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(1);

    readonly ConcurrentDictionary<int, CachedGrant> seen = [];
    readonly SemaphoreSlim guessing = new(1);

    /// <returns>Null if the token is not valid.</returns>
    public async ValueTask<Caller?> FindAsync(AccessToken token)
    {
        if (token.Number is < 1 or > GrantRecord.Most)
        {
            return null;
        }
        var (grant, hash) = (seen.GetOrAdd(token.Number, _ => new CachedGrant()), Convert.FromHexString(AccessToken.HashOf(token.Secret)));
        if (Matches(grant.Known, hash))
        {
            await grant.RefreshAsync(() => store.ReadGrantAsync(token.Number), clock, CacheTime);
        }
        else
        {
            await RefreshAsync(grant, token.Number, hash);
        }
        return CallerOf(grant.Known, token, clock.GetUtcNow());
    }

    /// <returns>Null unless the grant is the token's, and is still valid.</returns>
    public static Caller? CallerOf(GrantRecord? grant, AccessToken token, DateTimeOffset now) =>
        grant is { Role: { } role } && Matches(grant, Convert.FromHexString(AccessToken.HashOf(token.Secret)))
            && !grant.IsExpiredOrRevoked(now)
            ? new Caller(RoleOf(role), $"'{grant.Name}'", HasToken: true) : null;

    /// <summary>
    /// Lookups for unknown tokens are serialized, so that guessing tokens causes little I/O that competes with lease renewals.
    /// </summary>
    async Task RefreshAsync(CachedGrant grant, int number, byte[] hash)
    {
        using var turn = await guessing.EnterAsync();
        if (!Matches(grant.Known, hash))
        {
            await grant.RefreshAsync(() => store.ReadGrantAsync(number), clock, MissCacheTime);
        }
    }

    static bool Matches(GrantRecord? grant, byte[] hash) => grant is not null && CryptographicOperations.FixedTimeEquals(Convert.FromHexString(grant.Secret), hash);

    static Role RoleOf(GrantRole granted) => granted switch
    {
        GrantRole.Metrics => Role.Metrics,
        GrantRole.Viewer => Role.Viewer,
        GrantRole.Mover => Role.Mover,
        GrantRole.Operator => Role.Operator,
        GrantRole.Admin => Role.Admin,
        _ => Role.None,
    };

    sealed class CachedGrant
    {
        Task reading = Task.CompletedTask;
        long? readAt;
        volatile GrantRecord? known;

        public GrantRecord? Known => known;

        public Task RefreshAsync(Func<Task<GrantRecord?>> read, TimeProvider clock, TimeSpan age)
        {
            lock (this)
            {
                if (reading.IsCompleted && !(readAt is { } at && clock.GetElapsedTime(at) < age))
                {
                    readAt = clock.GetTimestamp();
                    reading = ReadAsync(read);
                }
                return reading.IsCompleted ? reading : Task.WhenAny(reading, Task.Delay(ReadTimeout, clock));
            }
        }

        async Task ReadAsync(Func<Task<GrantRecord?>> read)
        {
            try
            {
                known = await read();
            }
            catch (IOException)
            {
                // Keep the cached grant.
            }
        }
    }
}
