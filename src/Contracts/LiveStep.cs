using System.Text.Json.Serialization;

namespace OvirtSpm.Contracts;

/// <summary>
/// A request from a running guest's node to the SPM, to mark the volumes of a live operation or to finish it. Every step is idempotent.
/// </summary>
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
    public string Task { get; set; } = "";

    /// <summary>The UUIDs of the physical volumes that the guest's host sees. New volumes are placed on these; null for any.</summary>
    public IReadOnlyList<string>? Devices { get; init; }

    /// <summary>Create an empty overlay on each disk of a snapshot.</summary>
    public sealed record Overlays(string Name, IReadOnlyList<NewLayer> Layers) : LiveStep;

    /// <summary>
    /// Create a scratch volume for each disk of a backup. It preserves the data that the guest overwrites during the backup.
    /// </summary>
    public sealed record Scratch(IReadOnlyList<NewLayer> Layers) : LiveStep;

    /// <param name="Parent">The snapshot or template below the volume, which a <see cref="ReplicaRequest"/> has copied.</param>
    public sealed record Arrival(Guid Volume, Guid Image, long SizeBytes, string Format, string Description, Guid? Parent = null)
        : LiveStep;

    /// <param name="WithSnapshots">The destination domain also has the snapshots, so they are deleted with the volume.</param>
    public sealed record Departure(Guid Volume, bool WithSnapshots = false) : LiveStep;

    /// <summary>Prepare the merge of a volume with its parent.</summary>
    /// <param name="Pulls">Copy the parent into the volume, instead of the reverse.</param>
    /// <param name="DeletesSnapshot">Treat the parent as a snapshot, whose name is dropped, even if it was not created as one.</param>
    public sealed record Join(Guid Volume, bool Pulls, bool DeletesSnapshot) : LiveStep;

    public sealed record Enlarge(Guid Volume, long SizeBytes) : LiveStep;

    /// <summary>The SPM reads the host's commit decision, and completes or rolls back the operation.</summary>
    public sealed record End(LiveEnding How) : LiveStep;
}

public sealed record NewLayer(Guid Disk, Guid Volume, long SizeBytes);

public enum LiveEnding
{
    /// <summary>No guest has the disk open, so the SPM also updates the images.</summary>
    Abandoned,

    /// <summary>The guest runs on the chain that the commit decision selects.</summary>
    Settled,

    /// <summary>Like <c>Settled</c>, but the operation was cancelled or has failed, and is not resumed automatically.</summary>
    GivenUp,

    /// <summary>QEMU has changed nothing.</summary>
    Untouched,
}

public sealed record LiveStepReply(string Task);
