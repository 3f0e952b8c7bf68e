namespace OvirtSpm.Formats.Qcow2;

/// <summary>The incompatible feature bits of a version 3 header. An unknown bit rejects the image, unlike in the other two masks.</summary>
[Flags]
public enum Qcow2Incompatible : ulong
{
    None = 0,

    /// <summary>The image was not closed cleanly, so its refcounts may be outdated.</summary>
    Dirty = 1,

    /// <summary>The image is marked as corrupt and must not be written.</summary>
    Corrupt = 2,

    /// <summary>The guest data is in an external file.</summary>
    DataFile = 4,

    /// <summary>The compression type is not zlib.</summary>
    CompressionType = 8,

    /// <summary>L2 entries of 16 bytes with 32 sub-clusters each.</summary>
    ExtendedL2 = 16,

    Known = Dirty | Corrupt | DataFile | CompressionType | ExtendedL2,
}

[Flags]
public enum Qcow2Compatible : ulong
{
    None = 0,
    LazyRefcounts = 1,
}

[Flags]
public enum Qcow2Autoclear : ulong
{
    None = 0,

    /// <summary>The bitmaps agree with the data; a writer that does not know them clears this bit.</summary>
    BitmapsValid = 1,
    DataFileRaw = 2,
}

public enum Qcow2Encryption : uint
{
    None = 0,
    Aes = 1,
    Luks = 2,
}

public enum Qcow2Compression : byte
{
    Zlib = 0,
    Zstd = 1,
}
