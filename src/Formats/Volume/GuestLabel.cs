namespace OvirtSpm.Formats.Volume;

/// <summary>The slot key <c>SPM_GUEST=UUID</c>, which marks the volume that holds a libvirt guest's definition.</summary>
public static class GuestLabel
{
    /// <summary>The volume's alias is the guest's name with this suffix.</summary>
    public const string Suffix = ".guest";

    /// <summary>The part of the volume that is used. On a LUN, the volume is rounded up to whole extents.</summary>
    public const int SizeBytes = 16 << 20;

    private const string Key = "SPM_GUEST";

    /// <returns>The guest's UUID; null for any other volume.</returns>
    public static Guid? Guest(this VolumeSlot? slot) => Guid.TryParse(slot?.Other(Key), out var guest) ? guest : null;

    public static VolumeSlot AsGuest(this VolumeSlot slot, Guid guest) => slot.WithOther(Key, $"{guest}");

    public static string NameOf(VolumeInfo volume) =>
        volume.Alias is { } alias && alias.EndsWith(Suffix, StringComparison.Ordinal) ? alias[..^Suffix.Length] : $"{volume.Slot.Guest()}";
}
