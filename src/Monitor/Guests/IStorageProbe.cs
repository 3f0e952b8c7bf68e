using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Monitor.Guests;

/// <summary>Whether a guest that is paused on an I/O error may retry its requests on a volume.</summary>
public abstract record StorageHealth
{
    private StorageHealth() { }

    /// <summary>This host may still use the volume, and its storage responds.</summary>
    public sealed record Healthy : StorageHealth;

    /// <param name="Reason">Shown to the user. The storage is probed again later.</param>
    public sealed record Broken(string Reason) : StorageHealth;
}

/// <summary>Port: the storage behind a volume of this host.</summary>
public interface IStorageProbe
{
    /// <summary>May hang for as long as the storage does, so the caller must apply a timeout.</summary>
    ValueTask<StorageHealth> ProbeAsync(VolumeKey volume, CancellationToken stop);
}
