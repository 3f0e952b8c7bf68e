namespace OvirtSpm.VolumeOps;

/// <summary>Decides which requests may reach a guest record, a template or a protected disk.</summary>
/// <remarks>Each rule is an allow list, so that a new kind of request is refused until it has been added here.</remarks>
static class PartRules
{
    public const string IsTemplate = "VDI_IS_TEMPLATE";

    /// <exception cref="Refusal">The volume's part or its disk's protection does not allow the request.</exception>
    public static async Task CheckAsync(IPoolRequest request, VolumeInfo volume, IAdmittedPool pool)
    {
        if (request is not RefreshVolumeRequest)
        {
            GuestVolumeRules.Disk(volume);
        }
        var isTemplate = volume.Slot?.Role == VolumeRole.Shared;
        if (isTemplate && !AllowsOnTemplate(request, pool.IsLocal))
        {
            throw RefuseTemplate(volume, request is DeleteVolumeRequest ? "deleted" : "changed", pool.IsLocal);
        }
        if (AllowsOnProtected(request, isTemplate, pool.IsLocal))
        {
            return;
        }
        var disks = DiskMap.Of(await pool.ImageOfAsync(volume));
        // A volume on a lower layer is another disk, but one on the top would make the protected volume read-only.
        if (request is not CreateVolumeRequest { Replaces: null } || disks.PartOf(volume) == DiskPart.Top)
        {
            DiskProtection.Check(volume, disks, Consequence(request));
        }
    }

    /// <summary>A change to a template's content or size would affect every disk that was, or will be, created from it.</summary>
    public static bool AllowsOnTemplate(IPoolRequest request, bool isLocal) => request switch
    {
        CreateVolumeRequest asked => isLocal || asked.Replaces is null,
        VolumeChange.Rename or VolumeChange.Protect or FetchTemplateRequest or ForgetTemplateRequest => true,
        VolumeChange.Set or VolumeChange.MakeTemplate or VolumeChange.Reduce or DeleteVolumeRequest or RefreshVolumeRequest => !isLocal,
        _ => false,
    };

    public static Refusal RefuseTemplate(VolumeInfo template, string what, bool isLocal)
    {
        var called = template.Alias is { } alias ? $"'{alias}'" : template.Name;
        var create = $"'spm disk create NAME --template {Shell.Word(template.Name)}' creates a disk from it";
        var message = isLocal
            ? $"{called} is a template, and templates cannot be {what}. {create}; 'spm template forget {Shell.Word(template.Name)}' "
                + "removes it."
            : $"volume {called} cannot be {what}: it is a template. {create}.";
        return Refusal.Conflict(message).Because(IsTemplate);
    }

    /// <summary>These requests leave the disk with its content, and its guest able to use it.</summary>
    static bool AllowsOnProtected(IPoolRequest request, bool isTemplate, bool isLocal) => request switch
    {
        CreateVolumeRequest asked => asked.Replaces is null && (asked.Parent is null || isTemplate || isLocal),
        VolumeChange.MakeTemplate => isTemplate,
        VolumeChange.Set asked => !"illegal".Equals(asked.Legality, StringComparison.OrdinalIgnoreCase),
        VolumeChange.Rename or VolumeChange.Protect or RefreshVolumeRequest or FetchTemplateRequest => true,
        VolumeChange.Resize or VolumeChange.Reduce or ExtendVolumeRequest => true,
        VolumeChange.CreateSnapshot or VolumeChange.DeleteSnapshot or VolumeChange.Pull => true,
        VolumeChange.Merge or VolumeChange.Collapse => true,
        _ => false,
    };

    static string Consequence(IPoolRequest request) => request switch
    {
        DeleteVolumeRequest or ForgetTemplateRequest => "cannot be deleted",
        VolumeChange.Revert => "cannot be reverted",
        VolumeChange.MakeTemplate => "cannot become a template",
        VolumeChange.Set => "cannot be made illegal",
        CreateVolumeRequest { Replaces: null } => "cannot become the read-only parent of another volume",
        CreateVolumeRequest => "cannot be replaced",
        _ => "cannot be changed in this way",
    };
}
