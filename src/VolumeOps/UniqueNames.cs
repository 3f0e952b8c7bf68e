namespace OvirtSpm.VolumeOps;

/// <summary>Keeps an alias unique if the request asks for that, also against requests that are still running.</summary>
sealed class UniqueNames(IAdmittedPool pool)
{
    public const string InUse = "ALIAS_IN_USE";

    public const string Advice =
        "Choose another name. Only 'spm volume create', 'spm volume import' and 'spm volume rename' allow a duplicate.";

    readonly List<(string Alias, Guid Volume)> running = [];

    /// <param name="target">The volume that the request acts on.</param>
    /// <exception cref="Refusal">The alias must be unique, and is missing or in use.</exception>
    public async Task<T> RunAsync<T>(IPoolRequest request, VolumeInfo? target, Func<Task<T>> act)
    {
        switch (request)
        {
            case CreateVolumeRequest { Unique: true, Alias: null }:
                throw Refusal.Invalid("--unique requires an alias: specify one, or omit --unique.");
            case CreateVolumeRequest { Alias: { } alias } asked when Guid.TryParse(asked.Volume, out var uuid):
                // A completed volume with this UUID makes the request a repeated one.
                var isChecked = asked.Unique && await pool.DescribeAsync(uuid) is null or { State: "initializing" };
                return await ClaimAsync(alias, uuid, isChecked, act);
            case VolumeChange.Rename asked when target is not null:
                return await ClaimAsync(asked.Alias, target.Uuid, asked.Unique == true, act);
            default:
                return await act();
        }
    }

    static Refusal Refuse(string alias, string owner) =>
        Refusal.Conflict($"the alias '{alias}' is in use by {owner}. {Advice}").Because(InUse);

    async Task<T> ClaimAsync<T>(string alias, Guid uuid, bool isChecked, Func<Task<T>> act)
    {
        lock (running)
        {
            if (isChecked && running.Find(other => other.Alias == alias && other.Volume != uuid) is { Alias: not null } rival)
            {
                throw Refuse(alias, $"volume {rival.Volume}, which is being created or renamed ('spm task list' shows an upload)");
            }
            running.Add((alias, uuid));
        }
        try
        {
            // Check after registering the claim: any request that finished before it has either failed or is listed.
            if (isChecked && (await pool.CalledAsync(alias)).Where(other => other != uuid).ToList() is [var owner, ..])
            {
                throw Refuse(alias, $"volume {owner}");
            }
            return await act();
        }
        finally
        {
            lock (running)
            {
                running.Remove((alias, uuid));
            }
        }
    }
}
