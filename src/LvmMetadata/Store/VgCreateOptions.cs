using OvirtSpm.LvmMetadata.Model;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>The options for a new group on one physical volume.</summary>
public sealed record VgCreateOptions
{
    public required string Name { get; init; }

    public required LvmUuid VgUuid { get; init; }

    public required LvmUuid PvUuid { get; init; }

    public long ExtentSizeBytes { get; init; } = 128L << 20;

    /// <summary>As for <c>pvcreate --metadatasize</c>; the first area is likewise extended to the next 1 MiB boundary.</summary>
    public long MetadataAreaBytes { get; init; } = 128L << 20;

    /// <summary>The number of metadata copies, 1 or 2. Commits require two (R5).</summary>
    public int Copies { get; init; } = 2;

    public IReadOnlyList<string> Tags { get; init; } = [];

    public bool NoAutoActivation { get; init; } = true;

    /// <summary>The initial epoch; null for a group without an epoch tag and tripwire key, like stock lvm2's.</summary>
    public ulong? Epoch { get; init; }

    /// <summary>The device path to record in the metadata, for information only.</summary>
    public string DeviceHint { get; init; } = "";

    /// <summary>Zero whatever signatures the device carries instead of refusing.</summary>
    public bool Wipe { get; init; }
}
