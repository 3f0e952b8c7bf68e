namespace OvirtSpm.VolumeOps;

/// <summary>Builds the API description of a volume.</summary>
static class VolumeDescription
{
    /// <param name="maximumBytes">The volume's maximum allocation.</param>
    public static VolumeReply Describe(
        VolumeInfo volume, DiskMap disks, bool hasChildren, long maximumBytes, IReadOnlyList<ActiveHost> users) => new(
        volume.Name,
        (volume.Slot?.Image ?? volume.Tags.Image ?? Guid.Empty).ToString(),
        volume.Parent == Guid.Empty ? null : volume.Parent.ToString(),
        volume.Slot?.Role == VolumeRole.Shared ? "template" : hasChildren ? "internal" : "leaf",
        volume.Alias,
        volume.Slot is { } slot ? (slot.Format == VolumeFormat.Cow ? "cow" : "raw") : "unknown",
        volume.Slot?.Allocation.ToString().ToLowerInvariant() ?? "unknown",
        volume.Slot?.CapacityBytes ?? 0,
        volume.AllocatedBytes,
        maximumBytes,
        volume.Tags.Slot is 0 ? null : volume.Tags.Slot,
        State(volume),
        [.. users.Select(user => user.Describe(withHostId: true))],
        [.. volume.Problems.Select(problem => problem.Text)],
        volume.Slot?.Description, volume.Slot?.Legality.ToString().ToLowerInvariant(), volume.Slot?.Generation,
        Flat: volume.Slot?.IsFlat() == true ? true : null)
    {
        ActiveHosts = users is [] ? null : users,
        Content = Formats.Ovirt.OvirtContent.Of(volume.Slot),
        Disk = disks.IdOf(volume)?.ToString(),
        Part = NameOf(disks.PartOf(volume)),
        Protected = disks.ProtectorsOf(volume) is [] ? null : true,
        TakenUnixSeconds = volume.Slot?.TakenAt(),
        Temporary = volume.Slot.IsTemporary() ? true : null,
        Scratch = volume.Mark?.Kind == LiveKind.Spare ? true : null,
        Snapshot = !hasChildren && volume.Slot?.IsSnapshot() == true ? true : null,
        HalfMerged = volume.Tags.PartOf is not null ? true : null,
        Guest = volume.Slot.Guest(),
    };

    static string NameOf(DiskPart part) => part switch
    {
        DiskPart.Top => VolumePart.Top,
        DiskPart.NamedParent => VolumePart.NamedParent,
        DiskPart.Snapshot => VolumePart.Snapshot,
        DiskPart.Retired => VolumePart.Retired,
        DiskPart.Template => VolumePart.Template,
        DiskPart.GuestRecord => VolumePart.GuestRecord,
        _ => VolumePart.Unfinished,
    };

    static string State(VolumeInfo volume) =>
        volume.Tags.Initializing ? "initializing"
        : volume.Tags.Removal != RemovalMark.None ? "removing"
        : volume.Tags.MovedFrom is not null ? "arriving"
        : volume.Mark is not null ? "changing"
        : volume.IsUsable ? "ready"
        : "damaged";
}
