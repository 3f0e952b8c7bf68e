namespace OvirtSpm.Storage.Block.Domain;

/// <summary>One shared LUN, opened once. Lanes keep a queue of guest data from delaying a lease or a commit.</summary>
public interface ILun : IControlDevice
{
    /// <summary>Of every device of the domain that this host uses; the first is the LUN's own.</summary>
    IReadOnlyList<string> DevicePaths => [Path];

    /// <summary>Contents of volumes.</summary>
    IDataDevice Data { get; }

    /// <summary>The domain's other devices; contents of volumes may lie there.</summary>
    IOtherDevices Others => NoOtherDevices.Instance;

    /// <summary>Follows the devices that have grown.</summary>
    Task RefreshSizeAsync() => Task.CompletedTask;
}
