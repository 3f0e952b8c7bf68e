namespace OvirtSpm.VolumeOps;

/// <summary>Enforces <see cref="CreateVolumeRequest.Unique"/>, also against volumes that are still being created.</summary>
sealed class AliasClaims
{
    const string InUse = "ALIAS_IN_USE";

    readonly List<(string Alias, Guid Volume)> running = [];

    /// <param name="exists">Whether a completed volume has this uuid, which makes the request a repeated one.</param>
    /// <param name="called">The volumes that have this alias.</param>
    /// <exception cref="Refusal">The alias must be unique, and is missing or in use.</exception>
    public async Task<T> CreateAsync<T>(
        CreateVolumeRequest request, Func<Guid, Task<bool>> exists, Func<string, Task<IEnumerable<Guid>>> called, Func<Task<T>> create)
    {
        if (request is { Unique: true, Alias: null })
        {
            throw Refusal.Invalid("--unique requires an alias: specify one, or omit --unique.");
        }
        if (request.Alias is not { } alias || !Guid.TryParse(request.Volume, out var uuid))
        {
            return await create();
        }
        var isChecked = request.Unique && !await exists(uuid);
        lock (running)
        {
            if (isChecked && running.Find(other => other.Alias == alias && other.Volume != uuid) is { Alias: not null } rival)
            {
                throw Refuse(alias, $"volume {rival.Volume}, which is being created");
            }
            running.Add((alias, uuid));
        }
        try
        {
            // Check after registering the claim: any creation that finished before it has either failed or is listed.
            if (isChecked && (await called(alias)).Where(other => other != uuid).ToList() is [var owner, ..])
            {
                throw Refuse(alias, $"volume {owner}");
            }
            return await create();
        }
        finally
        {
            lock (running)
            {
                running.Remove((alias, uuid));
            }
        }
    }

    static Refusal Refuse(string alias, string owner) =>
        new(RefusalCode.Conflict, $"the alias '{alias}' is in use by {owner}. Choose another alias, or omit --unique.") { Reason = InUse };
}
