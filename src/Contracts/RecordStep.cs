using System.Text.Json.Serialization;

namespace OvirtSpm.Contracts;

/// <summary>A step of an operation on a whole guest. Only nodes and restores send it.</summary>
[JsonPolymorphic(TypeDiscriminatorPropertyName = "action")]
[JsonDerivedType(typeof(Read), "read")]
[JsonDerivedType(typeof(Check), "check")]
[JsonDerivedType(typeof(PutSnapshot), "putSnapshot")]
[JsonDerivedType(typeof(DropSnapshot), "dropSnapshot")]
[JsonDerivedType(typeof(ReadArchive), "readArchive")]
[JsonDerivedType(typeof(Block), "block")]
[JsonDerivedType(typeof(Unblock), "unblock")]
[JsonDerivedType(typeof(Undefine), "undefine")]
[JsonDerivedType(typeof(Delete), "delete")]
[JsonDerivedType(typeof(SaveEdits), "saveEdits")]
[JsonDerivedType(typeof(CheckUndefine), "checkUndefine")]
[JsonDerivedType(typeof(CheckNames), "checkNames")]
[JsonDerivedType(typeof(CheckRename), "checkRename")]
[JsonDerivedType(typeof(Rename), "rename")]
[JsonDerivedType(typeof(Claim), "claim")]
[JsonDerivedType(typeof(Release), "release")]
public abstract record RecordStep
{
    /// <summary>H35: the step is refused unless this attempt has a claim on the guest.</summary>
    public Guid? Attempt { get; init; }

    internal bool IsAudited => this is not (Read or Check or CheckUndefine or CheckNames or CheckRename or SaveEdits);

    public sealed record Read : RecordStep;

    /// <summary>Reads the record, and fails if the other steps would.</summary>
    public sealed record Check : RecordStep;

    /// <summary>Stores a snapshot's entry with the present definition and firmware state.</summary>
    public sealed record PutSnapshot(
        string Name, IReadOnlyDictionary<string, DateTimeOffset>? Disks = null, IReadOnlyList<string>? Steps = null) : RecordStep;

    /// <param name="Disks">The entry stays if it has others, because the snapshot was then taken again. Null drops any.</param>
    public sealed record DropSnapshot(string Name, IReadOnlyDictionary<string, DateTimeOffset>? Disks = null) : RecordStep;

    /// <summary>Returns a snapshot's archive, or else that of the record.</summary>
    public sealed record ReadArchive(string? Name = null) : RecordStep;

    /// <summary>Keeps a stopped guest's record on this host, and blocks its starts.</summary>
    /// <param name="Name">The command that completes the operation.</param>
    public sealed record Block(string Name) : RecordStep;

    public sealed record Unblock(string Name) : RecordStep;

    /// <summary>Removes a blocked guest's definition and firmware files from this host's libvirt.</summary>
    public sealed record Undefine : RecordStep;

    /// <summary>Deletes a blocked guest's record.</summary>
    public sealed record Delete : RecordStep;

    /// <summary>Saves the edits of the guest on this host without the usual pause.</summary>
    public sealed record SaveEdits : RecordStep;

    /// <summary>Changes nothing, and fails if this host would refuse to undefine the guest.</summary>
    public sealed record CheckUndefine : RecordStep;

    /// <summary>Changes nothing, and fails if this host's libvirt has another guest with one of these names.</summary>
    public sealed record CheckNames(IReadOnlyList<string> Names) : RecordStep;

    /// <summary>Changes nothing, and fails if the guest could not have this name on this host, or would lose something here.</summary>
    public sealed record CheckRename(string Name) : RecordStep;

    /// <summary>Gives a blocked guest's volume and definition this name, and allows starts again.</summary>
    public sealed record Rename(string Name) : RecordStep;

    /// <summary>Stores a claim in place of the given attempts, unless another one conflicts with it. The reply shows the outcome.</summary>
    public sealed record Claim(GuestClaim Wanted, IReadOnlyList<Guid> Replaces) : RecordStep;

    /// <param name="IsSettled">No step of the attempt can still take effect.</param>
    public sealed record Release(bool IsSettled) : RecordStep;
}

public sealed record RecordStepReply(GuestRecordReply Record, byte[]? Archive = null);
