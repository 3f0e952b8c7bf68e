namespace OvirtSpm.Storage.Block.Domain;

/// <summary>Finds a domain's other devices among the paths this host was given.</summary>
interface IDeviceFinder
{
    /// <param name="hint">Where the host that added it saw it; another place to look.</param>
    /// <returns>The device whose label carries this uuid, opened; or null, and why when there is more to say than that it was not found.</returns>
    /// <exception cref="IOException">A device failed.</exception>
    Task<(ILun? Device, string Problem)> FindAsync(LvmUuid pv, string hint);

    /// <summary>Whether the first device was opened from a clone, while this host also sees the original at its recorded path.</summary>
    Task<bool> IsCloneAsync(PhysicalVolume recorded) => Task.FromResult(false);

    /// <exception cref="Refusal">It cannot be used, or was not given.</exception>
    ILun Open(string path);

    /// <summary>udev's link for the device's WWID, which is the same on every host; otherwise the path itself.</summary>
    string SharedNameOf(string path) => path;

    /// <summary>Whether a path or WWID that a user has typed leads to this device.</summary>
    bool IsSame(string typed, string path) => typed == path;
}
