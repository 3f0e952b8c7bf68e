namespace OvirtSpm.Formats.Domain;

/// <summary>Why a domain's metadata was rejected.</summary>
public enum DomainError
{
    None,

    /// <summary>There is no <c>MDT_</c> tag: this is not a domain, or its creation did not get that far.</summary>
    NoMetadata,

    /// <summary>A tag cannot be decoded.</summary>
    BadTag,

    /// <summary>A key appears twice with different values.</summary>
    DuplicateKey,

    MissingKey,

    /// <summary>A value is malformed or out of range.</summary>
    BadValue,

    /// <summary>The checksum does not match, because a tag was edited manually or lost.</summary>
    WrongChecksum,

    /// <summary>The domain version is neither 5 nor 4. oVirt must upgrade an older domain first.</summary>
    WrongVersion,
}
