namespace OvirtSpm.Storage.Block.Spm.Devices;

/// <summary>R42: adds the new space of enlarged LUNs to the volume group while nodes are running.</summary>
sealed class DeviceGrowth(SpmTerm term, HostViews hosts)
{
    public const string What = "no device was resized";

    public async Task<IReadOnlyList<ResizeDeviceReply>> RunAsync()
    {
        var (domain, before) = (term.Domain, term.Worker.Current);
        var views = await hosts.OfHoldersAsync(What);
        var grown = await PrepareAsync(domain.Lun, domain, before);
        foreach (var (pv, view) in before.PhysicalVolumes.SelectMany(_ => views, (pv, view) => (pv, view)))
        {
            var largest = Math.Max(domain.Devices.SizeOf(pv) ?? 0, views.Max(other => other.SizeOf(pv.Uuid)));
            view.Require(pv.Uuid, domain.Devices.PathOf(pv), largest, What);
        }
        if (grown is [])
        {
            return Describe(domain.Lun, before.PhysicalVolumes, before);
        }
        foreach (var (_, device) in grown.Where(one => one.Index > 0))
        {
            using var entry = term.Fence.Enter();
            if (!await device.WriteAsync(term.Fence, default))
            {
                throw Refusal.NotLeader($"{What}: this host stopped being SPM. Try again.");
            }
        }
        var result = await term.Worker.SubmitAsync(new PoolRequest(
            "resize devices", draft => Grow(draft, grown) is { } why ? new EditOutcome.Refused(why) : new EditOutcome.Done(0), [])
        {
            Grown = grown is [(0, var first), ..] ? first : null,
        });
        return Describe(
            domain.Lun, before.PhysicalVolumes, result is PoolResult.Done done ? done.Group : throw PoolRefusals.Of(result, What, before));
    }

    public static IReadOnlyList<ResizeDeviceReply> Describe(ILun lun, IReadOnlyList<PhysicalVolume> before, VolumeGroup group) =>
    [
        .. group.PhysicalVolumes.Zip(before, (pv, was) => new ResizeDeviceReply(
            pv.Index == 0 ? lun.Path : pv.DeviceHint, $"{pv.Uuid}", was.ExtentCount * group.ExtentSizeBytes,
            pv.ExtentCount * group.ExtentSizeBytes)),
    ];

    /// <exception cref="Refusal">A device is smaller than its extents, is not visible, or has a layout that cannot be grown.</exception>
    public static async Task<List<(int Index, GrownPhysicalVolume Device)>> PrepareAsync(
        ILun lun, PoolDomain domain, VolumeGroup group)
    {
        var grown = new List<(int, GrownPhysicalVolume)>();
        foreach (var pv in group.PhysicalVolumes)
        {
            if ((pv.Index == 0 ? lun.Metadata : lun.Others.Metadata(pv.Uuid)) is not { } device)
            {
                throw Refusal.Conflict($"{lun.Path}: {What}: {domain.Devices.Missing().FirstOrDefault() ?? pv.SectionName} is not visible "
                    + "on this host. Connect it, or specify its path with --device.");
            }
            domain.Devices.RequirePath(pv, $"{lun.Path}: {What}");
            var (found, problem) =
                await GrownPhysicalVolume.PrepareAsync(device, pv, group.ExtentSizeBytes, DomainLimits.MetadataAreaBytes);
            if (problem is not null)
            {
                throw Refusal.Conflict($"{lun.Path}: {What}: {problem}. Nothing was written.");
            }
            if (found is not null)
            {
                grown.Add((pv.Index, found));
            }
        }
        return grown;
    }

    /// <returns>The reason why the new extents cannot be added to the draft; null on success.</returns>
    public static string? Grow(VolumeGroupDraft draft, IReadOnlyList<(int Index, GrownPhysicalVolume Device)> grown) =>
        DeviceTags.Change(draft, removed: null, on => grown.Select(one => on.GrowPhysicalVolume(one.Device.Uuid, one.Device.Extents)));
}
