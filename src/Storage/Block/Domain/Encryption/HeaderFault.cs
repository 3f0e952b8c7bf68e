namespace OvirtSpm.Storage.Block.Domain.Encryption;

/// <summary>Why a LUN's LUKS header could not unlock the device that is open on it.</summary>
enum HeaderFault
{
    /// <summary>The LUN has room for a header, but none was ever seen there. The header may be detached.</summary>
    Absent,

    /// <summary>The LUN had the device's header, and now has none.</summary>
    Lost,

    /// <summary>The LUN has a header with another UUID.</summary>
    Replaced,
}
