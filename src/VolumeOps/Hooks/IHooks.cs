namespace OvirtSpm.VolumeOps.Hooks;

/// <summary>Port: this host's hook scripts, which are notified of changes, for example to keep a copy elsewhere.</summary>
interface IHooks
{
    /// <summary>
    /// Whether any hook is installed. Checked before each change, so that a host without hooks skips all other hook work.
    /// </summary>
    bool Exist { get; }

    /// <exception cref="Refusal">A hook vetoed the change, or may not be run. The change must not proceed.</exception>
    Task BeforeAsync(HookedChange change, CancellationToken stop);

    /// <summary>Runs the hooks after a change. A failure is logged, and does not undo the change.</summary>
    Task AfterAsync(HookedChange change);
}

/// <param name="Verb">An operation name from <see cref="HookVerb"/>.</param>
/// <param name="Domain">The domain's UUID.</param>
/// <param name="Volume">The volume's UUID; null if the change concerns no single volume, or the UUID is not known yet.</param>
/// <param name="Path">The volume's path on this host; null if it has none.</param>
sealed record HookedChange(string Verb, string Domain, string? Volume, string? Alias, string? Path);
