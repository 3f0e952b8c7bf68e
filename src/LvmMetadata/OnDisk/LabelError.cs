namespace OvirtSpm.LvmMetadata.OnDisk;

/// <summary>Why a sector is not a valid label.</summary>
public enum LabelError
{
    None,

    /// <summary>No <c>LABELONE</c>: not a label at all.</summary>
    NotALabel,

    /// <summary>The label records a different sector number, so it is a copy.</summary>
    WrongSector,
    WrongChecksum,

    /// <summary>A label, but not of type <c>LVM2 001</c>.</summary>
    WrongType,

    /// <summary>The physical volume header would begin outside the sector.</summary>
    WrongHeaderOffset,
    BadUuid,

    /// <summary>A list of areas does not end inside the sector, or names offsets beyond 63 bits.</summary>
    BadAreaList,
}
