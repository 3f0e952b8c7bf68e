namespace OvirtSpm.Storage.Local;

/// <summary>A volume as a store has it at one moment.</summary>
/// <param name="AllocatedBytes">What it takes, blocks that it shares with others included.</param>
sealed record StoredVolume(VolumeNotes Notes, long AllocatedBytes)
{
    public Guid Uuid => Notes.Uuid;

    public string Name => Notes.Name;

    /// <summary>False: it is only known. A template was not fetched yet; a volume went with the file system that was made anew.</summary>
    public bool IsThere { get; init; } = true;

    /// <summary>What would be free without it; null where that takes long to find out.</summary>
    public long? OwnBytes { get; init; }

    /// <summary>Programs of this host may use it.</summary>
    public VolumeUse Use { get; init; }

    /// <summary>Why it cannot be used: a clause; null when it can.</summary>
    public string? Problem { get; init; }
}

enum VolumeUse
{
    None,
    Read,
    Write,
}
