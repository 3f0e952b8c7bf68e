using System.Collections.Concurrent;
using System.Security.Cryptography;

namespace OvirtSpm.Node.Auth;

/// <summary>What tokens are worth: as it stands on the LUN, read again every few seconds while they are shown.</summary>
sealed class TokenValidator(AccessStore store, TimeProvider clock)
{
    /// <summary>So long a grant that was taken back goes on.</summary>
    static readonly TimeSpan Fresh = TimeSpan.FromSeconds(5);

    /// <summary>A new one counts at once.</summary>
    static readonly TimeSpan Between = TimeSpan.FromMilliseconds(200);

    /// <summary>Storage that does not answer keeps nobody out who is known.</summary>
    static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    readonly ConcurrentDictionary<int, Seen> seen = [];
    readonly SemaphoreSlim guessing = new(1);

    /// <returns>Null when it gives no access.</returns>
    public async ValueTask<Caller?> FindAsync(AccessToken token)
    {
        if (token.Number is < 1 or > GrantRecord.Most)
        {
            return null;
        }
        var (grant, hash) = (seen.GetOrAdd(token.Number, _ => new Seen()), Convert.FromHexString(AccessToken.HashOf(token.Secret)));
        if (Matches(grant.Known, hash))
        {
            await grant.LookAsync(() => store.ReadGrantAsync(token.Number), clock, Fresh);
        }
        else
        {
            await LookAsync(grant, token.Number, hash);
        }
        return CallerOf(grant.Known, token, clock.GetUtcNow());
    }

    /// <returns>Null unless the grant is the token's, and is still valid.</returns>
    public static Caller? CallerOf(GrantRecord? grant, AccessToken token, DateTimeOffset now) =>
        grant is { Role: { } role } && Matches(grant, Convert.FromHexString(AccessToken.HashOf(token.Secret))) && !grant.IsOver(now)
            ? new Caller(RoleOf(role), $"'{grant.Name}'", HasToken: true) : null;

    /// <summary>One after the other: whoever guesses gets little of what is read beside the leases, whatever numbers he tries.</summary>
    async Task LookAsync(Seen grant, int number, byte[] hash)
    {
        await guessing.WaitAsync();
        try
        {
            if (!Matches(grant.Known, hash))
            {
                await grant.LookAsync(() => store.ReadGrantAsync(number), clock, Between);
            }
        }
        finally
        {
            guessing.Release();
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

    sealed class Seen
    {
        Task reading = Task.CompletedTask;
        long? readAt;
        volatile GrantRecord? known;

        public GrantRecord? Known => known;

        public Task LookAsync(Func<Task<GrantRecord?>> read, TimeProvider clock, TimeSpan age)
        {
            lock (this)
            {
                if (reading.IsCompleted && !(readAt is { } at && clock.GetElapsedTime(at) < age))
                {
                    readAt = clock.GetTimestamp();
                    reading = ReadAsync(read);
                }
                return reading.IsCompleted ? reading : Task.WhenAny(reading, Task.Delay(Patience, clock));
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
                // What is known goes on.
            }
        }
    }
}
