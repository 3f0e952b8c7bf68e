namespace OvirtSpm.Coordination.Grants;

/// <summary>Adds and revokes grants on the SPM, one change at a time.</summary>
sealed class GrantChanges(IControlArea controlArea, PoolFence fence, TimeProvider wallClock)
{
    /// <summary>Far longer than a host's cache accepts a revoked token.</summary>
    static readonly TimeSpan RevocationDelay = TimeSpan.FromMinutes(1);

    readonly Dictionary<string, DateTimeOffset> revokedAt = [];
    readonly AccessStore store = new(controlArea);
    readonly SemaphoreSlim one = new(1);

    /// <param name="volume">The UUID of the request's volume; empty if it names none.</param>
    public Task<GrantReply> AddAsync(AddGrantRequest asked, Guid volume = default) => SerializedAsync(async () =>
    {
        if (asked is not { Name: not null, SecretHash: not null })
        {
            throw Refusal.Invalid("the request must include 'name' and 'secretHash'.");
        }
        asked = asked with { Name = asked.Name.Trim(), SecretHash = asked.SecretHash.ToUpperInvariant() };
        var (now, role, grants) = (wallClock.GetUtcNow(), GrantList.RoleOf(asked.Role), await store.ReadGrantsAsync());
        if (asked.Ends <= now)
        {
            throw Refusal.Invalid($"access for '{asked.Name}' would expire at {asked.Ends:u}, which is in the past.");
        }
        if (await PinAsync() is not { } pin)
        {
            throw Refusal.Unavailable(
                "the pool has no certificate authority yet. The SPM node creates one within seconds; if no node runs, start one.");
        }
        foreach (var (copies, _) in grants)
        {
            if (copies.Newest is { } there && !there.IsExpiredOrRevoked(now) && there.Name == asked.Name)
            {
                return there.Secret == asked.SecretHash && there.Role == role ? GrantList.Describe(there, pin)
                    : throw Refusal.Conflict(
                        $"'{asked.Name}' already has access, as {GrantList.WordOf(there.Role)}. " +
                        "Revoke it first with 'spm access remove', or choose another name.");
            }
        }
        var (free, before) = grants.Select((grant, at) => (Number: at + 1, grant))
            .Where(one => !one.grant.IsUnreadable && one.grant.Copies.Newest?.IsExpiredOrRevoked(now) != false)
            // Reuse a number only as a last resort, so that an old token in a log is not confused with a new grant.
            .OrderBy(one => one.grant.Copies.Newest?.Sequence ?? 0).Select(one => (one.Number, one.grant.Copies)).FirstOrDefault();
        if (free == 0)
        {
            throw Refusal.NoSpace(
                $"the pool has reached its limit of {GrantRecord.Most} grants. Revoke some; 'spm access list' shows them.");
        }
        var made = new GrantRecord(
            controlArea.Superblock.Pool, free, 0, role, asked.Name, asked.SecretHash, now, asked.Ends, Short(asked.By ?? ""));
        if (role == GrantRole.Mover)
        {
            made = made with { Volume = volume, Ends = EndOfMover(made, grants.Select(grant => grant.Copies.Newest)) };
        }
        if (made.Problem() is { } problem)
        {
            throw Refusal.Invalid($"access for '{asked.Name}' cannot be stored: {problem}.");
        }
        await store.WriteAsync(fence, free, before, sequence => made with { Sequence = sequence });
        return GrantList.Describe(made, pin);
    });

    public Task<GrantReply> RemoveAsync(RemoveGrantRequest asked) => SerializedAsync(async () =>
    {
        var (now, name) = (wallClock.GetUtcNow(), asked.Name.Trim());
        var grants = await store.ReadGrantsAsync();
        foreach (var (copies, _) in grants)
        {
            if (copies.Newest is { } there && !there.IsExpiredOrRevoked(now) && there.Name == name
                && (asked.Role is null || GrantList.RoleOf(asked.Role) == there.Role))
            {
                // The movers come first, so that a repeated request finds the grant if this one is interrupted.
                foreach (var (mover, _) in grants)
                {
                    if (mover.Newest is { Role: GrantRole.Mover } given && given != there && IsCreator(name, given))
                    {
                        await RevokeAsync(mover);
                    }
                }
                await RevokeAsync(copies);
                if (there.Role is GrantRole.Operator or GrantRole.Admin)
                {
                    revokedAt[name] = now;
                }
                return GrantList.Describe(there, null);
            }
        }
        throw Refusal.NotFound(
            $"no user named '{asked.Name}' has access{(asked.Role is null ? "" : $" as {asked.Role}")}. 'spm access list' shows who does.");
    });

    /// <summary>Binds a mover's grant to a volume, unless it already has one.</summary>
    /// <returns>The grant's volume.</returns>
    public Task<Guid> BindAsync(string mover, Guid volume) => SerializedAsync(async () =>
    {
        var now = wallClock.GetUtcNow();
        foreach (var (copies, _) in await store.ReadGrantsAsync())
        {
            if (copies.Newest is not { Role: GrantRole.Mover } there || there.IsExpiredOrRevoked(now) || there.Name != mover)
            {
                continue;
            }
            if (there.Volume != Guid.Empty)
            {
                return there.Volume;
            }
            await store.WriteAsync(fence, there.Number, copies, sequence => there with { Sequence = sequence, Volume = volume });
            return volume;
        }
        throw new Refusal(RefusalCode.Denied, $"'{mover}' has no access to the volumes of this domain. Repeat the move.");
    });

    /// <param name="replaces">The pin of the CA to replace; null if there is none yet.</param>
    public Task SetAuthorityAsync(byte[] certificate, string? replaces) => SerializedAsync(async () =>
    {
        var before = await store.ReadAuthorityAsync();
        if (GrantList.PinOf(before.Newest) != replaces)
        {
            throw Refusal.Conflict("another certificate authority was set in the meantime. Check it with 'spm access ca'.");
        }
        await store.WriteAsync(fence, before, certificate);
        return true;
    });

    /// <summary>A mover's access ends no later than its creator's.</summary>
    DateTimeOffset? EndOfMover(GrantRecord mover, IEnumerable<GrantRecord?> grants)
    {
        var namesakes = grants.OfType<GrantRecord>().Where(grant => grant.Role is not null && IsCreator(grant.Name, mover));
        if (namesakes.FirstOrDefault(grant => !grant.IsExpiredOrRevoked(mover.Made)) is { } creator)
        {
            return new[] { creator.Ends, mover.Ends }.Min();
        }
        if (revokedAt.Any(revoked => IsCreator(revoked.Key, mover) && mover.Made - revoked.Value < RevocationDelay))
        {
            throw new Refusal(RefusalCode.Denied, $"the access of {mover.By} was revoked.");
        }
        return mover.Ends;
    }

    /// <remarks>The creator is stored as <c>'NAME'</c>, followed by the hosts that forwarded the request.</remarks>
    static bool IsCreator(string name, GrantRecord grant) =>
        grant.By == $"'{name}'" || grant.By.StartsWith(Short($"'{name}',"), StringComparison.Ordinal);

    Task RevokeAsync(RecordCopies<GrantRecord> copies) =>
        store.WriteAsync(fence, copies.Newest!.Number, copies, sequence => copies.Newest with { Sequence = sequence, Role = null });

    async Task<string?> PinAsync() => GrantList.PinOf((await store.ReadAuthorityAsync()).Newest);

    async Task<T> SerializedAsync<T>(Func<Task<T>> change)
    {
        using var turn = await one.EnterAsync();
        var result = await change();
        // R1: do not acknowledge after the deadline, because another SPM may already have read the old state.
        return fence.MayWrite() ? result : throw Refusal.Unknown(
            "this host stopped being SPM while it was updating the access list. It is safe to retry.");
    }

    /// <summary>Truncates the caller's description. The name comes first, so host ids and addresses are cut before it.</summary>
    static string Short(string by)
    {
        while (System.Text.Encoding.UTF8.GetByteCount(by) > GrantRecord.MostTextBytes)
        {
            by = by[..^1];
        }
        return by;
    }
}
