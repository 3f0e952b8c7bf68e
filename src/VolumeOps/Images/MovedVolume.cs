namespace OvirtSpm.VolumeOps.Images;

/// <summary>The description of a volume that the source of a move sends to the target.</summary>
sealed record MovedVolume(Guid Uuid, long AllocatedBytes, VolumeSlot Slot)
{
    /// <summary>The unit that file domains use in place of an extent size.</summary>
    public const long FileUnitBytes = 4096;

    /// <inheritdoc cref="DepartingVolumeReply.Data"/>
    public IReadOnlyList<RangeReply>? Data { get; init; }

    public string Name => Uuid.ToString();

    /// <exception cref="Refusal">The volume has no valid slot.</exception>
    public static MovedVolume Of(VolumeInfo volume) => new(
        volume.Uuid, volume.AllocatedBytes, volume.Slot ?? throw Refusal.Conflict($"volume {volume.Name} has no valid slot."));
}
