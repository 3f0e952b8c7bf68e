using OvirtSpm.Storage.Block.Activation;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>This host's part in a change of the LUNs: it catches up with the storage, and reports what it sees.</summary>
sealed class OwnDeviceView(PoolDomain domain, Membership membership, VolumeActivator activator)
{
    public async Task<DeviceViewReply> ReportAsync(DeviceViewRequest request)
    {
        if (request.Shorten is { } limit)
        {
            return Reply([], stale: null) with { IsShortened = await activator.Shortening.ShortenAsync(limit) };
        }
        var others = domain.Lun.Others;
        await domain.Lun.RefreshSizeAsync();
        var stale = await activator.Relocation.FollowAsync();
        var failing = domain.Devices.Failing().Select(pv => pv.Uuid).ToList();
        SeenDevice Describe(PhysicalVolume pv) =>
            new($"{pv.Uuid}", domain.Devices.SizeOf(pv) ?? 0, others.Problem(pv.Uuid)) { IsFailing = failing.Contains(pv.Uuid) };

        var devices = domain.Latest.PhysicalVolumes.Select(Describe).ToList();
        if (LvmUuid.TryParse(request.Candidate.AsSpan(), out var candidate))
        {
            var (found, problem) = await others.FindAsync(candidate, request.Hint ?? "");
            devices.Add(new SeenDevice($"{candidate}", found?.SizeBytes ?? 0, found is null ? problem : ""));
            found?.Dispose();
        }
        return Reply(devices, stale);
    }

    DeviceViewReply Reply(IReadOnlyList<SeenDevice> devices, string? stale)
    {
        var generation = membership.IsValid ? membership.Generation : 0;
        return new DeviceViewReply($"{domain.Uuid}", membership.Identity.HostId, generation, devices, stale);
    }
}
