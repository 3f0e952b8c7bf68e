namespace OvirtSpm.Formats.Volume;

/// <summary>The labels in a description that <see cref="DiskMap"/> reads: <c>{"DiskAlias":"trial","SpmDisk":"UUID"}</c>.</summary>
/// <remarks>
/// They are in the description because every release passes it on through snapshots, reverts, merges and moves. Version 1.1.0 would lose
/// a new line of the slot in a compaction.
/// </remarks>
public static class DiskLabel
{
    private const string IdKey = "SpmDisk", TemporaryKey = "SpmTemporary";

    /// <returns>The id of a disk that is not identified by its image UUID; otherwise null.</returns>
    public static Guid? DiskId(this VolumeSlot? slot) => IdIn(slot?.Description);

    public static VolumeSlot WithDiskId(this VolumeSlot slot, Guid? id) => slot with { Description = SetId(slot.Description, id) };

    /// <summary>Whether a clone, a compaction or a drain took this snapshot for itself, and may therefore delete it.</summary>
    public static bool IsTemporary(this VolumeSlot? slot) => DescriptionFields.IsTrue(slot?.Description, TemporaryKey);

    public static VolumeSlot WithTemporary(this VolumeSlot slot, bool isOn)
    {
        if (slot.IsTemporary() == isOn)
        {
            return slot;
        }
        return slot with { Description = DescriptionFields.Set(slot.Description, TemporaryKey, isOn ? true : null) };
    }

    /// <summary>Replaces the description, but keeps the slot's labels and ignores any in the new text.</summary>
    public static VolumeSlot WithDescription(this VolumeSlot slot, string description) => (slot with { Description = description })
        .WithDiskId(slot.DiskId()).WithTemporary(slot.IsTemporary()).WithProtection(slot.IsProtected());

    internal static string SetId(string description, Guid? id) =>
        IdIn(description) == id ? description : DescriptionFields.Set(description, IdKey, id?.ToString());

    private static Guid? IdIn(string? description) =>
        Guid.TryParseExact($"{DescriptionFields.Get(description, IdKey)}", "D", out var id) && id != Guid.Empty ? id : null;
}
