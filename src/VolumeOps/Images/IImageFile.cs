using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>An image that was opened by its path, for reading.</summary>
public interface IImageFile : IImageArea, IDisposable
{
    /// <summary>Is there anything but zeros at this place, and up to where is that so? Where nothing is known everything is data.</summary>
    (bool IsData, long EndBytes) RunAt(long offsetBytes) => (true, SizeBytes);

    /// <summary>From here on no program of QEMU begins to write it.</summary>
    /// <returns>False: one has it open for writing already.</returns>
    bool TryKeepWritersAway() => true;

    /// <summary>Was it written since it was opened? Where that cannot be told it was not.</summary>
    bool HasChanged => false;

    /// <summary>Tells what it holds now from what it holds after a change; null where nothing does.</summary>
    string? Edition => null;
}
