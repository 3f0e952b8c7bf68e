namespace OvirtSpm.Storage.Local;

/// <summary>What is done with a template is done to all that will be made from it: only what leaves it as it is is allowed.</summary>
static class TemplateRule
{
    public const string Reason = "VDI_IS_TEMPLATE";

    /// <summary>A request that a later version adds is refused until somebody names it here.</summary>
    public static bool Allows(IPoolRequest request) =>
        request is GetVolumeRequest or CheckVolumeRequest or MeasureVolumeRequest or ListSnapshotsRequest or VolumeChange.Describe or FetchTemplateRequest or ForgetTemplateRequest;

    public static Refusal Refuse(StoredVolume template, string what) => new(
        RefusalCode.Conflict,
        $"{LocalDescription.Called(template.Notes)} is a template, and templates cannot be {what}. "
            + $"'spm volume create --parent {template.Name}' creates a volume from it; 'spm template forget {template.Name}' removes it.")
    {
        Reason = Reason,
    };
}
