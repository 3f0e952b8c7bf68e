namespace OvirtSpm.Formats.Qcow2;

/// <summary>Thrown when a qcow2 image is invalid or unsupported.</summary>
public sealed class Qcow2Refused(Qcow2Fault fault, string message) : Exception(message)
{
    public Qcow2Fault Fault { get; } = fault;
}

/// <summary>Why a qcow2 image was rejected.</summary>
public enum Qcow2Fault
{
    /// <summary>The magic is missing: the image is raw, empty or in another format.</summary>
    NotQcow2,

    /// <summary>A structure is wholly or partly beyond the end of the image.</summary>
    Truncated,

    UnknownVersion,

    /// <summary>An incompatible feature that this program does not know: the bytes may mean something else.</summary>
    UnknownFeature,

    BadClusterSize,
    BadRefcountWidth,
    BadHeader,

    /// <summary>A table is misaligned, too large, or overlaps another structure.</summary>
    BadTable,

    BadExtension,
    BadEncryption,
    BadCompression,

    /// <summary>The virtual size needs more than a qcow2 can address, or more than its L1 table has room for.</summary>
    BadVirtualSize,

    /// <summary>An entry of a table has an impossible value.</summary>
    BadEntry,

    /// <summary>A limit on work was exceeded: the same tables are referenced too often, or there are too many clusters to check.</summary>
    TooMuchMetadata,
}
