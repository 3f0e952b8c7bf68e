namespace OvirtSpm.Formats.Volume;

/// <summary>How a volume's bytes are laid out: <c>FORMAT</c> in the slot.</summary>
public enum VolumeFormat
{
    Raw,

    /// <summary>qcow2.</summary>
    Cow,
}

/// <summary>Whether the whole size is set aside at creation: <c>TYPE</c> in the slot.</summary>
public enum VolumeAllocation
{
    Preallocated,
    Sparse,
    Unknown,
}

/// <summary>A volume's position in its chain: <c>VOLTYPE</c> in the slot.</summary>
public enum VolumeRole
{
    Leaf,
    Internal,

    /// <summary>A template, which is always read-only.</summary>
    Shared,
}

/// <summary>Whether the content may be used: <c>LEGALITY</c> in the slot.</summary>
public enum VolumeLegality
{
    Legal,

    /// <summary>An operation on the contents has started and not finished.</summary>
    Illegal,
    Fake,
}
