namespace OvirtSpm.VolumeOps.Hooks;

/// <summary>What hooks are told that happens. Programs of other people compare these words: they keep their meaning for ever.</summary>
static class HookVerb
{
    public const string Activate = "activate", Deactivate = "deactivate", Import = "import", Upload = "upload", Move = "move", Departure = "departure";

    /// <returns>Null for what changes no volume, and for an extend: a guest that waits for space must not wait for somebody's program.</returns>
    public static string? Of(IPoolRequest request) => request switch
    {
        CreateVolumeRequest => "create",
        DeleteVolumeRequest => "delete",
        VolumeChange.Reduce => "reduce",
        VolumeChange.Resize => "resize",
        VolumeChange.Share => "template",
        VolumeChange.Describe => "rename",
        VolumeChange.Merge or VolumeChange.Squash or VolumeChange.Pull => "merge",
        VolumeChange.Freeze => "snapshot",
        VolumeChange.Revert => "revert",
        VolumeChange.Collapse => "collapse",
        VolumeChange.Set => "set",
        AddTemplateRequest => "add",
        FetchTemplateRequest => "fetch",
        ForgetTemplateRequest => "forget",
        GarbageRequest { Collect: true } => "garbage",
        _ => null,
    };

    /// <summary>Of a request about a volume that is there.</summary>
    public static string? VolumeOf(IPoolRequest request) => request switch
    {
        DeleteVolumeRequest asked => asked.Volume,
        VolumeChange asked => asked.Volume,
        FetchTemplateRequest asked => asked.Volume,
        ForgetTemplateRequest asked => asked.Template,
        _ => null,
    };
}
