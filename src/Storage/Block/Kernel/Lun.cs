using OvirtSpm.Linux;

namespace OvirtSpm.Storage.Block.Kernel;

/// <summary>One device of a block domain.</summary>
sealed class Lun(DirectBlockDevice device) : ControlDevice(device), ILun
{
    /// <inheritdoc cref="ControlDevice.OpenDevice"/>
    public static Lun Open(string path, bool readOnly = false, int? sectorSize = null, long minimumBytes = 0) =>
        new(OpenDevice(path, readOnly, sectorSize, minimumBytes));
}
