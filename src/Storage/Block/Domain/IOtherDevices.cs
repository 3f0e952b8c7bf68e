using OvirtSpm.LvmMetadata;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>The physical volumes of a domain behind its first one: extents of volumes, never metadata, leases or records.</summary>
public interface IOtherDevices
{
    /// <summary>Those this host sees.</summary>
    IReadOnlyCollection<LvmUuid> Seen { get; }

    /// <summary>Contents of volumes on one of them; null while this host does not see it.</summary>
    IDataDevice? Data(LvmUuid pv);

    /// <summary>The whole of one of them; null while this host does not see it.</summary>
    IPvArea? Metadata(LvmUuid pv);

    /// <summary>Why it is not seen, for people; empty when nothing more is known.</summary>
    string Problem(LvmUuid pv);

    /// <summary>Opens what the group names and this host has not open yet, as far as it can be found.</summary>
    ValueTask LookAsync(VolumeGroup group);

    /// <summary>One of the devices this host was given, to be made one of the domain's.</summary>
    /// <exception cref="Refusal">It cannot be used, or was not given.</exception>
    ILun Open(string path);

    /// <summary>The path under which other hosts are most likely to find a device.</summary>
    string SharedNameOf(string path) => path;

    /// <summary>Whether a path or WWID that a user has typed leads to this device.</summary>
    bool IsSame(string typed, string path) => typed == path;

    /// <summary>From here on it is one of the domain's devices, unless that is open already.</summary>
    /// <exception cref="Refusal">R7: writes of a former life of this host have not returned from it.</exception>
    void Join(LvmUuid pv, ILun device);

    /// <summary>Closes what <see cref="Open"/> gave, unless it has become one of the domain's devices.</summary>
    void Release(ILun device);

    /// <summary>Opens the device with this label for the caller alone, whether it is one of the domain's or not.</summary>
    Task<(ILun? Device, string Problem)> FindAsync(LvmUuid pv, string hint) => Task.FromResult<(ILun?, string)>((null, ""));

    /// <summary>Closes a device that no volume uses, so that it can be unmapped from this host.</summary>
    void Leave(LvmUuid pv)
    {
    }
}

/// <summary>A LUN that is opened alone.</summary>
sealed class NoOtherDevices : IOtherDevices
{
    public static NoOtherDevices Instance { get; } = new();

    public IReadOnlyCollection<LvmUuid> Seen => [];

    public IDataDevice? Data(LvmUuid pv) => null;

    public IPvArea? Metadata(LvmUuid pv) => null;

    public string Problem(LvmUuid pv) => "";

    public ValueTask LookAsync(VolumeGroup group) => default;

    public ILun Open(string path) => throw Refusal.Conflict($"{path} cannot be used: this LUN was opened without the other devices of its group.");

    public void Join(LvmUuid pv, ILun device) => throw new InvalidOperationException("this LUN was opened without its other devices");

    public void Release(ILun device) => device.Dispose();
}
