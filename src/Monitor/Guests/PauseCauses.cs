namespace OvirtSpm.Monitor.Guests;

public enum FaultKind
{
    /// <summary>A write failed for lack of space.</summary>
    NoSpace,

    /// <summary>A request failed for any other reason.</summary>
    Failed,

    /// <summary>The watch missed the error, and nothing shows what it was. It may also have been on another device.</summary>
    Unknown,
}

/// <summary>A reason why QEMU has paused the guest.</summary>
/// <param name="Name">The device's name.</param>
/// <param name="NodeName">The node that the device uses.</param>
public sealed record DeviceFault(string Name, string NodeName, FaultKind Kind);

/// <summary>G9: determines the causes of the current pause. No other class interprets I/O error events or a device's io-status.</summary>
/// <remarks>
/// QEMU keeps the io-status of a device's first error, and with -blockdev it never resets it. So the causes are the error events since the
/// guest last ran. If the watch has missed those, io-status only names the devices that have ever had an error. One of them is a cause if
/// its io-status is known to date from this pause, or if the node's own evidence shows that it is out of space.
/// </remarks>
internal sealed class PauseCauses
{
    private readonly List<GuestEvent.IoError> unplaced = [];
    private readonly HashSet<(string Device, FaultKind Kind)> reported = [], inferred = [];
    private IReadOnlyList<DeviceStatus>? suspects;
    private HashSet<string> lastOk = [], okBeforePause = [];

    /// <summary>The causes, as far as they are known. Empty while the guest runs.</summary>
    public IReadOnlyList<DeviceFault> Faults { get; private set; } = [];

    /// <summary>An error has arrived from a device that no poll has listed yet.</summary>
    public bool AwaitsPoll => unplaced.Count > 0;

    /// <summary>No error has been reported since the guest last ran, so a pause must be judged from evidence.</summary>
    public bool NeedsEvidence => reported.Count == 0;

    public bool NeedsIoStatus => NeedsEvidence && suspects is null;

    /// <summary>Forgets everything, because events may have been lost.</summary>
    public void Reset()
    {
        lastOk = [];
        Resumed();
    }

    public void Resumed()
    {
        unplaced.Clear();
        reported.Clear();
        inferred.Clear();
        (suspects, Faults, okBeforePause) = (null, [], [.. lastOk]);
    }

    /// <param name="last">The latest poll; null if there has been none.</param>
    /// <returns>The device of the error; null if the next poll must find it.</returns>
    public DeviceStatus? Report(GuestEvent.IoError error, BlockState? last)
    {
        if (last is null || Place(error, last) is not { } device)
        {
            unplaced.Add(error);
            return null;
        }
        Faults = FaultsOf(reported, last);
        return device;
    }

    /// <param name="polled">A poll during which the guest was neither paused nor resumed.</param>
    /// <param name="isOutOfSpace">The node's own evidence for a device; null while it is still being gathered.</param>
    public void Judge(BlockState polled, Func<DeviceStatus, bool>? isOutOfSpace)
    {
        if (polled.HasIoStatus)
            lastOk = [.. polled.Devices.Where(device => device.IoStatus == "ok").Select(device => device.Name)];
        if (polled.RunStatus == "running")
        {
            Resumed();
            return;
        }
        unplaced.ForEach(error => Place(error, polled));
        unplaced.Clear();
        if (!NeedsEvidence)
        {
            Faults = FaultsOf(reported, polled);
            return;
        }
        if (polled is { RunStatus: "io-error", HasIoStatus: true })
            suspects = [.. polled.Devices.Where(device => device.IoStatus is "nospace" or "failed")];
        if (suspects is null || isOutOfSpace is null)
            return;
        foreach (var device in suspects)
            Infer(device, isOutOfSpace);
        Faults = FaultsOf(inferred.Count > 0 ? inferred : suspects.Select(device => (device.Name, FaultKind.Unknown)), polled);
    }

    private void Infer(DeviceStatus device, Func<DeviceStatus, bool> isOutOfSpace)
    {
        if (device.ResetsIoStatus || okBeforePause.Contains(device.Name))
            inferred.Add((device.Name, device.IoStatus == "nospace" ? FaultKind.NoSpace : FaultKind.Failed));
        if (isOutOfSpace(device))
            inferred.Add((device.Name, FaultKind.NoSpace));
    }

    public static DeviceStatus? DeviceOf(GuestEvent.IoError error, BlockState? polled)
    {
        if (polled is null || error.Source.Length == 0)
            return null;
        var bottom = BlockState.Bottom(polled.Below, error.Source);
        return polled.Devices.FirstOrDefault(one => (one.Alias ?? BlockState.Bottom(polled.Below, one.NodeName)) == bottom);
    }

    private DeviceStatus? Place(GuestEvent.IoError error, BlockState polled)
    {
        if (DeviceOf(error, polled) is not { } device)
            return null;
        reported.Add((device.Name, error.IsNoSpace ? FaultKind.NoSpace : FaultKind.Failed));
        lastOk.Remove(device.Name);
        return device;
    }

    /// <summary>Looks up each device's node anew, because a snapshot or a merge may have replaced it during the pause.</summary>
    private static List<DeviceFault> FaultsOf(IEnumerable<(string Device, FaultKind Kind)> causes, BlockState polled) =>
    [
        .. from device in polled.Devices
           join cause in causes on device.Name equals cause.Device
           select new DeviceFault(device.Name, device.NodeName, cause.Kind),
    ];
}
