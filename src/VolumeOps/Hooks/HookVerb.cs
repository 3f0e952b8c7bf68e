namespace OvirtSpm.VolumeOps.Hooks;

/// <summary>The operation names that are passed to hooks. Users' scripts match on them, so they must never change.</summary>
static class HookVerb
{
    public const string Activate = "activate", Deactivate = "deactivate", Import = "import", Upload = "upload", Move = "move", Departure = "departure";

    /// <returns>
    /// Null if the request runs no hooks. An extend runs none, because a guest that needs space must not wait for a script.
    /// </returns>
    public static string? Of(IPoolRequest request) => request switch
    {
        CreateVolumeRequest => "create",
        DeleteVolumeRequest => "delete",
        VolumeChange.Reduce => "reduce",
        VolumeChange.Resize => "resize",
        VolumeChange.MakeTemplate => "template",
        VolumeChange.Rename => "rename",
        VolumeChange.Merge or VolumeChange.DeleteSnapshot or VolumeChange.Pull => "merge",
        VolumeChange.CreateSnapshot => "snapshot",
        VolumeChange.Revert => "revert",
        VolumeChange.Collapse => "collapse",
        VolumeChange.Set or VolumeChange.Protect => "set",
        AddTemplateRequest => "add",
        FetchTemplateRequest => "fetch",
        ForgetTemplateRequest => "forget",
        GarbageRequest { Collect: true } => "garbage",
        _ => null,
    };

    /// <summary>The existing volume that a request refers to, if any.</summary>
    public static string? VolumeOf(IPoolRequest request) => request switch
    {
        DeleteVolumeRequest asked => asked.Volume,
        VolumeChange asked => asked.Volume,
        FetchTemplateRequest asked => asked.Volume,
        ForgetTemplateRequest asked => asked.Template,
        _ => null,
    };
}
