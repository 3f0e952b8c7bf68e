using OvirtSpm.LvmMetadata;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>A domain's physical volumes other than the first. They store no metadata, host ids or SPM lease.</summary>
public interface IOtherDevices
{
    /// <summary>The devices that this host has found and opened.</summary>
    IReadOnlyCollection<LvmUuid> Seen { get; }

    /// <summary>A device's I/O lane for volume data; null if the device is not visible on this host.</summary>
    IDataDevice? Data(LvmUuid pv);

    /// <summary>Access to a whole device, for its label and metadata areas; null if it is not visible on this host.</summary>
    IPvArea? Metadata(LvmUuid pv);

    /// <summary>A device's I/O lane for leases; null if it is not visible on this host.</summary>
    IControlDevice? Control(LvmUuid pv) => null;

    /// <summary>Why a device is not visible; empty if no reason is known.</summary>
    string Problem(LvmUuid pv);

    /// <summary>Tries to find and open the group's devices that this host does not have open yet.</summary>
    ValueTask DiscoverAsync(VolumeGroup group);

    /// <summary>Opens a device that is to be added to the domain.</summary>
    /// <exception cref="Refusal">The device cannot be used, or is not among this host's configured paths.</exception>
    ILun Open(string path);

    /// <summary>The path under which other hosts are most likely to find a device.</summary>
    string SharedNameOf(string path) => path;

    /// <summary>What is wrong with the encryption of the domain's devices on this host.</summary>
    Task<List<string>> EncryptionWarningsAsync() => Task.FromResult<List<string>>([]);

    /// <summary>Whether a path or WWID that a user has typed leads to this device.</summary>
    bool IsSame(string typed, string path) => typed == path;

    /// <summary>Whether multipath has no usable path to this device at this moment.</summary>
    bool HasNoPath(string path) => false;

    /// <summary>Registers an open device as this physical volume, unless that is already open.</summary>
    /// <exception cref="Refusal">R7: a previous process on this host may still have writes in flight on the device.</exception>
    void Join(LvmUuid pv, ILun device);

    /// <summary>Closes a device that <see cref="Open"/> returned, unless it has joined the domain.</summary>
    void Release(ILun device);

    /// <summary>Opens the device with this label for the caller alone, whether it is one of the domain's or not.</summary>
    Task<(ILun? Device, string Problem)> FindAsync(LvmUuid pv, string hint) => Task.FromResult<(ILun?, string)>((null, ""));

    /// <summary>Closes a device that no volume uses, so that it can be unmapped from this host.</summary>
    void Leave(LvmUuid pv)
    {
    }
}

/// <summary>The empty set of additional devices, for a LUN that is opened by itself.</summary>
sealed class NoOtherDevices : IOtherDevices
{
    public static NoOtherDevices Instance { get; } = new();

    public IReadOnlyCollection<LvmUuid> Seen => [];

    public IDataDevice? Data(LvmUuid pv) => null;

    public IPvArea? Metadata(LvmUuid pv) => null;

    public string Problem(LvmUuid pv) => "";

    public ValueTask DiscoverAsync(VolumeGroup group) => default;

    public ILun Open(string path) => throw Refusal.Conflict($"{path} cannot be used: this LUN was opened without the other devices of its group.");

    public void Join(LvmUuid pv, ILun device) => throw new InvalidOperationException("this LUN was opened without its other devices");

    public void Release(ILun device) => device.Dispose();
}
