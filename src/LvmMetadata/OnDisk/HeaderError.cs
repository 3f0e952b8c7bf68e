namespace OvirtSpm.LvmMetadata.OnDisk;

/// <summary>Why a metadata area's header is invalid.</summary>
public enum HeaderError
{
    None,
    WrongChecksum,
    WrongMagic,
    WrongVersion,

    /// <summary>The header records a different offset: it is a copy or a misdirected write.</summary>
    WrongStart,

    /// <summary>The area size in the header differs from the label's, or is too small.</summary>
    WrongSize,

    /// <summary>Slot 0 points outside the area.</summary>
    LocationOutsideArea,
}
