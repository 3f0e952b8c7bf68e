namespace OvirtSpm.Storage.Block.Domain;

/// <summary>An open shared LUN. Separate I/O lanes keep queued guest I/O from delaying a lease renewal or a commit.</summary>
public interface ILun : IControlDevice
{
    /// <summary>The paths of all of the domain's devices that this host has open, starting with this LUN.</summary>
    IReadOnlyList<string> DevicePaths => [Path];

    /// <summary>The I/O lane for volume data.</summary>
    IDataDevice Data { get; }

    /// <summary>The domain's additional devices, which store only volume data.</summary>
    IOtherDevices Others => NoOtherDevices.Instance;

    /// <summary>Rereads the sizes of the devices, which may have been enlarged.</summary>
    Task RefreshSizeAsync() => Task.CompletedTask;

    /// <summary>The current size of this device. Unlike <see cref="IControlDevice.SizeBytes"/>, it can shrink.</summary>
    Task<long> MeasureAsync() => Task.FromResult(SizeBytes);
}
