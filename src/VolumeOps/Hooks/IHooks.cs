namespace OvirtSpm.VolumeOps.Hooks;

/// <summary>Port: programs of this host that are told of changes, for example to keep a copy elsewhere.</summary>
interface IHooks
{
    /// <summary>Asked before each change: where there are none, nothing else costs anything.</summary>
    bool Exist { get; }

    /// <exception cref="Refusal">One of them objects, or may not be run: nothing must be changed.</exception>
    Task BeforeAsync(HookedChange change, CancellationToken stop);

    /// <summary>The change stands, whatever becomes of this: what fails is logged.</summary>
    Task AfterAsync(HookedChange change);
}

/// <param name="Verb">As <see cref="HookVerb"/> has it.</param>
/// <param name="Domain">Its uuid.</param>
/// <param name="Volume">Its uuid; null where no volume is meant, or where it is not known yet.</param>
/// <param name="Path">Where programs of this host find the volume; null where they do not.</param>
sealed record HookedChange(string Verb, string Domain, string? Volume, string? Alias, string? Path);
