namespace OvirtSpm.Storage.Block.Domain;

/// <summary>Explains why another host's activation map entry blocks a request, and what to do.</summary>
static class VolumeUsers
{
    /// <param name="name">The host's display name.</param>
    /// <returns>The rest of a sentence that begins with the volume.</returns>
    public static string Explain(SlotUser user, string name) => user.Use switch
    {
        SlotUse.Unreadable => $"counts as in use, because the activation map of {name} cannot be read.",
        SlotUse.Working => $"is active on {name} for an operation; try again when its task in 'spm task list' is done. "
            + $"{IfDead(user.Host)}",
        _ => $"is active on {name}. {Advice.FreeVolume} {IfDead(user.Host)}",
    };

    /// <summary>R11: the entries of a dead host stay until it returns, is fenced or is confirmed dead.</summary>
    public static string IfDead(int host) => $"{Advice.ReleaseHost($"{host}")}.";
}
