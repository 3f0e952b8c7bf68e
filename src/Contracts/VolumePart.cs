namespace OvirtSpm.Contracts;

/// <summary>The values of <see cref="VolumeReply.Part"/>.</summary>
public static class VolumePart
{
    public const string Top = "top", NamedParent = "named-parent", Snapshot = "snapshot", Retired = "retired", Template = "template",
        GuestRecord = "guest-record", Unfinished = "unfinished";

    /// <summary>The part that the node has reported, or an estimate if the node is older than version 1.2.0.</summary>
    public static string Of(VolumeReply volume) => volume.Part ?? volume switch
    {
        { Scratch: true } => Unfinished,
        { Guest: not null } => GuestRecord,
        { Role: "template" } => Template,
        { Snapshot: true } => Retired,
        { Role: "internal", Alias: { } alias } when !alias.Contains('@', StringComparison.Ordinal) => NamedParent,
        { Role: "internal" } => Snapshot,
        _ => Top,
    };

    public static bool IsTop(VolumeReply volume) => Of(volume) == Top;
}
