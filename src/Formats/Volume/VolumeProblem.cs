namespace OvirtSpm.Formats.Volume;

/// <summary>An inconsistency or unfinished operation on a volume.</summary>
public enum VolumeProblemKind
{
    /// <summary>The LV is neither a special volume nor named by a UUID: not ours.</summary>
    NotAVolumeName,

    /// <summary>A tag is malformed or contradicts another.</summary>
    WrongTag,

    /// <summary>Creation has not finished. If it was interrupted by a crash, the volume should be removed.</summary>
    Initializing,

    /// <summary>Removal has started and not finished.</summary>
    BeingRemoved,

    /// <summary>A finished volume lacks one of its three tags.</summary>
    MissingTag,

    /// <summary>
    /// Two LVs claim the same slot, or two disks of a file domain the same volume. An operator must resolve this before either is used.
    /// </summary>
    SharedSlot,

    /// <summary>The slot's text is unreadable or invalid.</summary>
    UnreadableSlot,

    /// <summary>The slot was written for another domain, image or volume.</summary>
    SlotOfAnother,

    /// <summary>Tag and slot name different parents. After a live merge the slot is right and the tag is stale.</summary>
    ParentsDiffer,

    /// <summary>No volume of the domain has the parent's UUID.</summary>
    MissingParent,

    /// <summary>Following the parents leads back to a volume that was passed already.</summary>
    ChainLoop,

    /// <summary>The chain has more than <see cref="ImageChain.LongestChain"/> volumes.</summary>
    ChainTooLong,

    /// <summary>A raw volume in the chain has a parent.</summary>
    ChainBroken,

    /// <summary>The LV is smaller than a raw volume's capacity, or larger than a cow volume can ever need.</summary>
    SizeMismatch,

    /// <summary>The slot is not marked LEGAL: an operation on the contents has not finished.</summary>
    Illegal,

    /// <summary>The target of an unfinished move. It becomes usable once its source is deleted.</summary>
    Arriving,

    /// <summary>A merge into the volume stopped halfway and its source was deleted, so it holds a mix of both.</summary>
    HalfMerged,

    /// <summary>Our record does not match the slot: oVirt rewrote the text, a write was misdirected, or one of them is corrupt.</summary>
    RecordContradicts,

    /// <summary>An update of the slot wrote the record but not the text.</summary>
    ChangeNotFinished,

    /// <summary>The volume's data file is missing or is not a regular file.</summary>
    NoFile,

    /// <summary>oVirt merged this layer and relinked the chain, but did not delete it.</summary>
    MergeLeftover,
}

/// <param name="Text">The problem and its remedy, for the operator.</param>
public sealed record VolumeProblem(VolumeProblemKind Kind, string Text);
