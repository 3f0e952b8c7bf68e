using OvirtSpm.Storage.Block.Domain.Encryption;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>Finds a domain's other devices among the paths this host was given.</summary>
interface IDeviceFinder
{
    /// <param name="hint">The device's path on the host that added it, which is tried as well.</param>
    /// <returns>The opened device whose label has this UUID. Otherwise null, with a reason if more is known than "not found".</returns>
    /// <exception cref="IOException">A device failed.</exception>
    Task<(ILun? Device, string Problem)> FindAsync(LvmUuid pv, string hint);

    /// <summary>Whether the first device was opened from a clone, while this host also sees the original at its recorded path.</summary>
    Task<bool> IsCloneAsync(PhysicalVolume recorded) => Task.FromResult(false);

    /// <exception cref="Refusal">The device cannot be used, or is not among this host's configured paths.</exception>
    ILun Open(string path);

    /// <summary>udev's link for the device's WWID, which is the same on every host; otherwise the path itself.</summary>
    string SharedNameOf(string path) => path;

    /// <summary>The dm-crypt layers of these devices on this host.</summary>
    Task<DomainEncryption> EncryptionOfAsync(IEnumerable<string> paths) => Task.FromResult(new DomainEncryption([]));

    /// <summary>Whether a path or WWID that a user has typed leads to this device.</summary>
    bool IsSame(string typed, string path) => typed == path;

    /// <inheritdoc cref="IOtherDevices.HasNoPath"/>
    bool HasNoPath(string path) => false;
}
