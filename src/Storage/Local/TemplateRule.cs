namespace OvirtSpm.Storage.Local;

/// <summary>Restricts the requests on a template, because a change to it would affect every volume later created from it.</summary>
static class TemplateRule
{
    public const string Reason = "VDI_IS_TEMPLATE";

    /// <summary>An allow list, so that new kinds of request are rejected by default.</summary>
    public static bool Allows(IPoolRequest request) =>
        request is GetVolumeRequest or CheckVolumeRequest or MeasureVolumeRequest or ListSnapshotsRequest or VolumeChange.Rename
            or VolumeChange.Protect or FetchTemplateRequest or ForgetTemplateRequest;

    public static Refusal Refuse(StoredVolume template, string what) => new(
        RefusalCode.Conflict,
        $"{LocalDescription.Called(template.Notes)} is a template, and templates cannot be {what}. "
            + $"'spm volume create --parent {template.Name}' creates a volume from it; 'spm template forget {template.Name}' removes it.")
    {
        Reason = Reason,
    };
}
