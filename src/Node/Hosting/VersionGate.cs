using Microsoft.Extensions.Logging;

namespace OvirtSpm.Node.Hosting;

/// <summary>R41: keeps a starting node away from nodes that are too old, and raises or follows the pool version afterwards.</summary>
/// <param name="hasMainRisen">Whether the host's main domain has the newest version. Always true for that domain itself.</param>
sealed class VersionGate(Membership membership, Func<Task<bool>> hasMainRisen, TimeProvider clock, ILogger log)
{
    readonly OldNodes oldNodes = new(membership, clock);
    volatile string? problem;
    string? logged;

    /// <summary>Why this node waits, with the remedy; null if it does not, or if the old node may have been killed.</summary>
    public string? Problem => problem;

    /// <summary>A node's first join. It checks before it acquires its host id, and again after it has published its record.</summary>
    /// <returns>False while a node that is too old runs. The host id is not held then.</returns>
    /// <exception cref="Refusal">The join has failed, or a later release has raised the version meanwhile.</exception>
    /// <exception cref="IOException">The storage failed.</exception>
    public async Task<bool> TryJoinAsync(CancellationToken stop)
    {
        if (await MustWaitAsync())
        {
            return false;
        }
        await membership.JoinAsync(stop);
        var mayStay = false;
        try
        {
            mayStay = !await MustWaitAsync();
            return mayStay;
        }
        finally
        {
            if (!mayStay)
            {
                await membership.LeaveServingAsync();
            }
        }
    }

    /// <summary>Called every few seconds while the host id is held. It costs nothing once the version has risen.</summary>
    /// <param name="term">The fence of this host's term; null unless it is the SPM.</param>
    public async Task TendAsync(PoolFence? term)
    {
        var version = membership.Version;
        if (version.HasRisen)
        {
            return;
        }
        await version.ReadAsync();
        if (!version.HasRisen && term is { Deposed: null } && await version.AreAllUpgradedAsync() && await hasMainRisen())
        {
            await version.RaiseAsync(term);
        }
        if (version.HasRisen)
        {
            log.Info($"the pool version has risen to {version.Current}, so earlier releases cannot open this domain any more");
        }
    }

    async Task<bool> MustWaitAsync()
    {
        await membership.Version.ReadAsync();
        // The releases that are too old cannot open a domain from the second version on.
        if (membership.Version.Current >= Superblock.SecondVersion || await oldNodes.FindAsync() is not { } old)
        {
            problem = null;
            return false;
        }
        var runs = $"'{old.Record.Name}' runs {Builds.NameOf(old.Record.Build)}, which cannot share a pool with this release";
        problem = old.HasRenewed ? $"this node waits, because {runs}. {Builds.UpgradeAdvice}" : null;
        var line = problem ?? $"{runs}, unless it has died: waiting for its next renewal";
        if (line != logged)
        {
            log.Write(problem is null ? LogLevel.Information : LogLevel.Warning, logged = line);
        }
        return true;
    }
}
