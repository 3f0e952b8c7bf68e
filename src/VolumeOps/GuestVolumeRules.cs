namespace OvirtSpm.VolumeOps;

/// <summary>H9: no request for disks reaches a guest volume, whatever the caller's role. libvirt runs its XML as root.</summary>
static class GuestVolumeRules
{
    public static VolumeInfo Disk(VolumeInfo volume) => volume.Slot.Guest() is null ? volume : throw new Refusal(
        RefusalCode.Denied, $"volume {volume.Name} is not a disk: it holds the definition of guest '{GuestLabel.NameOf(volume)}'. "
        + "An admin changes it with 'spm guest register', and removes it with 'spm guest delete'.");

    /// <summary>The source of a move supplies the slot, and an operator chooses the source.</summary>
    public static void Admit(ImageOrigin origin)
    {
        if (origin is ImageOrigin.Arrival { Volume: var volume } && volume.Slot.Guest() is not null)
        {
            throw new Refusal(RefusalCode.Denied, $"volume {volume.Name} holds a guest's definition, and cannot arrive as a disk.");
        }
    }

    /// <summary>The volume is zeroed, because its extents may contain a record that an operator has prepared.</summary>
    public static CreateVolumeRequest Creation(GuestVolumeRequest asked) =>
        new($"{asked.Volume}", null, GuestLabel.SizeBytes, "raw", asked.Name + GuestLabel.Suffix, Preallocate: true, Unique: true)
        {
            Guest = asked.Guest,
        };
}
