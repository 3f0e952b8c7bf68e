namespace OvirtSpm.Contracts;

/// <summary>The values of <see cref="VolumeReply.Part"/>.</summary>
public static class VolumePart
{
    public const string Top = "top", NamedParent = "named-parent", Snapshot = "snapshot", Retired = "retired", Template = "template",
        GuestRecord = "guest-record", Unfinished = "unfinished";

    public static bool IsTop(VolumeReply volume) => volume.Part == Top;
}
