namespace OvirtSpm.Formats.Xleases;

/// <summary>Why the xleases index or one of its records was rejected.</summary>
public enum XleasesError
{
    None,

    /// <summary>All zeros: never formatted.</summary>
    Empty,

    WrongMagic,

    /// <summary>An index version other than 1.</summary>
    WrongVersion,

    /// <summary>The index of another domain.</summary>
    WrongLockspace,

    Malformed,

    /// <summary>A rewrite of the whole index was interrupted. The index must be rebuilt from the leases.</summary>
    Updating,
}
