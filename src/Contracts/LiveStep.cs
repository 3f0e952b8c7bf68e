using System.Text.Json.Serialization;

namespace OvirtSpm.Contracts;

/// <summary>What the node of a running guest asks of the SPM: to mark the volumes of an operation, and to end it. Each may be asked twice.</summary>
[JsonPolymorphic(TypeDiscriminatorPropertyName = "step")]
[JsonDerivedType(typeof(Overlays), "overlays")]
[JsonDerivedType(typeof(Scratch), "scratch")]
[JsonDerivedType(typeof(Arrival), "arrival")]
[JsonDerivedType(typeof(Departure), "departure")]
[JsonDerivedType(typeof(Join), "join")]
[JsonDerivedType(typeof(Enlarge), "enlarge")]
[JsonDerivedType(typeof(End), "end")]
public abstract record LiveStep : IPoolRequest<LiveStepReply>
{
    /// <summary>Id of the guest's task; it names the host and the operation.</summary>
    public string Task { get; init; } = "";

    /// <summary>The UUIDs of the physical volumes that the guest's host sees. New volumes are placed on these; null for any.</summary>
    public IReadOnlyList<string>? Devices { get; init; }

    /// <summary>An empty volume on each disk of a snapshot.</summary>
    public sealed record Overlays(string Name, IReadOnlyList<NewLayer> Layers) : LiveStep;

    /// <summary>For each disk of a backup, a volume that keeps what the guest overwrites meanwhile.</summary>
    public sealed record Scratch(IReadOnlyList<NewLayer> Layers) : LiveStep;

    /// <param name="Parent">The snapshot or template below it, which a <see cref="ReplicaRequest"/> has copied.</param>
    public sealed record Arrival(Guid Volume, Guid Image, long SizeBytes, string Format, string Description, Guid? Parent = null)
        : LiveStep;

    /// <param name="WithSnapshots">The other domain has them, too, so they are deleted with the volume.</param>
    public sealed record Departure(Guid Volume, bool WithSnapshots = false) : LiveStep;

    /// <summary>A volume and its parent become one.</summary>
    /// <param name="Pulls">The parent goes into the volume, not the volume into the parent.</param>
    /// <param name="DeletesSnapshot">The parent's name goes, also if it was not made by a snapshot.</param>
    public sealed record Join(Guid Volume, bool Pulls, bool DeletesSnapshot) : LiveStep;

    public sealed record Enlarge(Guid Volume, long SizeBytes) : LiveStep;

    /// <summary>The SPM reads the host's verdict, and completes the operation or takes it back.</summary>
    public sealed record End(LiveEnding How) : LiveStep;
}

public sealed record NewLayer(Guid Disk, Guid Volume, long SizeBytes);

public enum LiveEnding
{
    /// <summary>No guest has the disk any more: the SPM sees to the images, too.</summary>
    Abandoned,

    /// <summary>The guest runs as the verdict says.</summary>
    Settled,

    /// <summary>The same, and it was cancelled or failed: it does not go on by itself.</summary>
    GivenUp,

    /// <summary>QEMU has changed nothing.</summary>
    Untouched,
}

public sealed record LiveStepReply(string Task);
