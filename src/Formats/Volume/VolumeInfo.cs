namespace OvirtSpm.Formats.Volume;

/// <summary>One LV as the volume group describes it; plain values, so that this library needs to know nothing of LVM.</summary>
public sealed record VolumeFacts(string Name, IReadOnlyCollection<string> Tags, long SizeBytes);

/// <summary>A volume's tags and slot, and any inconsistencies between them.</summary>
/// <param name="Name">LV name, the volume's UUID as text.</param>
/// <param name="Uuid"><see cref="Guid.Empty"/> if the name is not a UUID.</param>
/// <param name="AllocatedBytes">Size of the LV.</param>
/// <param name="Tags">The parsed LV tags.</param>
/// <param name="Slot">The parsed slot; null if it is missing or invalid, or the volume is still being created.</param>
/// <param name="Problems">Empty for a healthy volume.</param>
public sealed record VolumeInfo(
    string Name, Guid Uuid, long AllocatedBytes, VolumeTags Tags, VolumeSlot? Slot, EquatableList<VolumeProblem> Problems)
{
    /// <summary>
    /// The description that the slot would have if ovirt-spm had taken the disk's snapshots, or null; see <see cref="OvirtNames"/>.
    /// </summary>
    public string? ImpliedDescription { get; init; }

    public string? Alias => ImpliedDescription is { } implied ? DiskAlias.Of(implied) : Slot?.Alias;

    /// <summary>G1: the unfinished live operation that the volume is part of, if any.</summary>
    public LiveMark? Mark => LiveMark.Of(Slot);

    /// <summary>The parent volume. A readable slot takes precedence over the tag, because a merge updates the slot first.</summary>
    public Guid Parent => Slot?.Parent ?? Tags.Parent ?? Guid.Empty;

    /// <summary>
    /// Whether the volume may be served to a guest: it is complete and legal, is not being removed, and has a valid slot and chain.
    /// </summary>
    public bool IsUsable => MayStayActive && !Has(VolumeProblemKind.HalfMerged);

    /// <summary>
    /// Like <see cref="IsUsable"/>, for a guest that already uses the volume. It tolerates the half-merged tag, which an earlier release
    /// leaves behind after completing a merge.
    /// </summary>
    public bool MayStayActive =>
        Tags.IsUsable && Slot is { Legality: VolumeLegality.Legal } && Problems.All(problem => !PreventsUse(problem.Kind));

    /// <summary>Why the volume is consistent only when read through its child; null if it can be used alone.</summary>
    public string? WhyNotAlone => Tags.PartOf is { } volume
        ? $"a merge of volume {volume} into it was interrupted, so it holds a mix of both and is consistent only when read through that " +
          $"volume. Merge {volume} again first"
        : null;

    public bool Has(VolumeProblemKind kind) => Problems.Any(problem => problem.Kind == kind);

    private static bool PreventsUse(VolumeProblemKind kind) => kind is
        VolumeProblemKind.NotAVolumeName or VolumeProblemKind.WrongTag or VolumeProblemKind.Initializing or VolumeProblemKind.BeingRemoved
        or VolumeProblemKind.MissingTag or VolumeProblemKind.SharedSlot or VolumeProblemKind.UnreadableSlot or VolumeProblemKind.SlotOfAnother
        or VolumeProblemKind.MissingParent or VolumeProblemKind.Illegal or VolumeProblemKind.Arriving
        or VolumeProblemKind.ChainLoop or VolumeProblemKind.ChainTooLong or VolumeProblemKind.ChainBroken or VolumeProblemKind.NoFile;
}
