using OvirtSpm.Formats.Sizes;
using OvirtSpm.Leases.OnDisk;
using OvirtSpm.LvmMetadata;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>Detects a LUN that has shrunk, or that has returned as a new device while the open one keeps failing.</summary>
/// <remarks>
/// R7: the host id's lock belongs to the open device, so the node does not switch devices. It stops, and its service starts it again.
/// </remarks>
/// <param name="openAgain">Opens the domain read-only, by its configured name.</param>
/// <param name="lastRenewal">This host's last acknowledged renewal of its host id; null if there has been none.</param>
sealed class DeviceWatch(PoolDomain domain, Func<Task<PoolDomain>> openAgain, Func<LeaderRecord?> lastRenewal)
{
    /// <summary>One observation could be a device that has recovered and failed again between two reads.</summary>
    const int Confirmations = 2;

    readonly TaskCompletionSource<Refusal> replaced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    volatile WarningReply[] warnings = [];
    int observations;

    public RenewalFile? Renewals { get; init; }

    public IEnumerable<WarningReply> Warnings => warnings;

    /// <summary>Completes with the reason once the node must restart to open the new device.</summary>
    public Task<Refusal> Replaced => replaced.Task;

    /// <summary>Called while the devices can be read.</summary>
    public async Task CheckSizesAsync()
    {
        observations = 0;
        SaveRenewal();
        var group = domain.Latest;
        List<WarningReply> found = [];
        foreach (var pv in group.PhysicalVolumes)
        {
            var device = pv.Index == 0 ? domain.Lun : domain.Lun.Others.Control(pv.Uuid) as ILun;
            if (device?.SizeBytes >= group.EndOf(pv) && await device.MeasureAsync() is var sizeBytes && sizeBytes < group.EndOf(pv))
            {
                found.Add(new(WarningReply.Bad, $"{device.Path} has shrunk to {SizeText.Format(sizeBytes)}, but its extents end at "
                    + $"{SizeText.Format(group.EndOf(pv))}, so requests beyond that fail. Restore its size on the storage, and rescan it"));
            }
        }
        warnings = [.. found];
    }

    /// <summary>Called after a read has failed. It writes nothing to the storage.</summary>
    public async Task CheckFailureAsync()
    {
        SaveRenewal();
        var path = await FindReturnedAsync();
        observations = path is null ? 0 : observations + 1;
        if (observations >= Confirmations)
        {
            replaced.TrySetResult(Refusal.Unavailable($"{path} has returned as a new device. This node is stopping so that its service "
                + "starts it with that device; without a service, start the node again."));
        }
    }

    /// <returns>The path of a device that works when it is opened again, but not through the open descriptor.</returns>
    async Task<string?> FindReturnedAsync()
    {
        try
        {
            using var again = await openAgain();
            // R50: a storage snapshot has the same UUID, and the same metadata until the next commit. But it lacks later renewals.
            if (again.Group.Uuid != domain.Group.Uuid || again.Group.Version < domain.Seen.Newest || await LacksRenewalAsync(again))
            {
                warnings = [new(WarningReply.Bad, $"{again.Path} leads to another LUN, or to an older copy of this domain, "
                    + "so this node does not use it. Connect the right LUN")];
                return null;
            }
            foreach (var pv in domain.Latest.PhysicalVolumes)
            {
                if (again.Devices.Sees(pv) && await FailsAsync(pv.Index == 0 ? domain.Lun.Metadata : domain.Lun.Others.Metadata(pv.Uuid)))
                {
                    return again.Devices.PathOf(pv);
                }
            }
        }
        catch (Exception absent) when (absent is IOException or Refusal or ObjectDisposedException)
        {
            // The LUN has not returned. The lease renewals report that.
        }
        return null;
    }

    async Task<bool> LacksRenewalAsync(PoolDomain again) => lastRenewal() is { } renewed
        && await RenewalFile.LacksAsync(again, (int)renewed.OwnerId, renewed.OwnerGeneration, renewed.Timestamp) != false;

    void SaveRenewal()
    {
        if (lastRenewal() is { } renewed)
        {
            Renewals?.Write(renewed);
        }
    }

    static async Task<bool> FailsAsync(IPvArea? device)
    {
        if (device is null)
        {
            return false;
        }
        try
        {
            await NewPhysicalVolume.ReadLabelAsync(device);
            return false;
        }
        catch (IOException)
        {
            return true;
        }
    }
}
