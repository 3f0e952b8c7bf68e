namespace OvirtSpm.Formats.Volume;

/// <summary>Marks a disk as protected inside its description: <c>{"DiskAlias":"db","SpmProtected":true}</c>.</summary>
/// <remarks>Snapshots, merges and moves already pass the description on to the disk's next top volume, in every release.</remarks>
public static class ProtectionLabel
{
    private const string Key = "SpmProtected";

    public static bool IsProtected(this VolumeSlot? slot) => IsIn(slot?.Description);

    public static VolumeSlot WithProtection(this VolumeSlot slot, bool isOn) => slot with { Description = Set(slot.Description, isOn) };

    public static bool IsIn(string? description) => DescriptionFields.IsTrue(description, Key);

    /// <returns>The description with or without the label. Free text becomes oVirt's <c>DiskDescription</c>.</returns>
    public static string Set(string description, bool isOn) =>
        IsIn(description) == isOn ? description : DescriptionFields.Set(description, Key, isOn ? true : null);
}
