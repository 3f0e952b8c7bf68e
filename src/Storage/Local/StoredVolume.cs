namespace OvirtSpm.Storage.Local;

/// <summary>The state of a volume when the store was queried.</summary>
/// <param name="AllocatedBytes">The space that the volume uses, including shared blocks.</param>
sealed record StoredVolume(VolumeNotes Notes, long AllocatedBytes)
{
    public Guid Uuid => Notes.Uuid;

    public string Name => Notes.Name;

    /// <summary>False if only metadata exists: the template has not been fetched, or the volume was lost with its storage.</summary>
    public bool IsThere { get; init; } = true;

    /// <summary>The space that deleting the volume would free; null if not computed, as that can be slow.</summary>
    public long? OwnBytes { get; init; }

    /// <summary>Whether and how the volume is activated.</summary>
    public VolumeUse Use { get; init; }

    /// <summary>Why the volume cannot be used; null if it can.</summary>
    public string? Problem { get; init; }
}

enum VolumeUse
{
    None,
    Read,
    Write,
}
