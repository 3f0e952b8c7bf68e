using OvirtSpm.Storage.Block.Offline;

namespace OvirtSpm.Storage.Block.Repair;

enum RepairArea
{
    Label,
    Records,
    Metadata,
}

sealed record RepairStep(RepairArea Area, string Text, IReadOnlyList<Patch> Patches);

/// <summary>The writes that repair a LUN, in order. Planning writes nothing.</summary>
sealed class RepairPlan
{
    RepairPlan(MetadataSource source, PoolDomain domain) => (Source, Domain) = (source, domain);

    public MetadataSource Source { get; }

    /// <summary>The domain as it will be after the repair.</summary>
    public PoolDomain Domain { get; }

    public List<RepairStep> Steps { get; } = [];

    /// <summary>Data that the repair itself could destroy. The user has to accept this.</summary>
    public List<string> Risks { get; } = [];

    /// <summary>The signatures of other programs that the repair erases, each with its device.</summary>
    public List<(string Device, FoundSignature Signature)> Foreign { get; } = [];

    /// <summary>The repair frees a host id under which a node may still be writing.</summary>
    public bool FreesUsedHostId { get; private set; }

    /// <param name="secondaries">Other devices of the domain that may have lost their labels.</param>
    public static async Task<RepairPlan> CreateAsync(
        ILun device, IReadOnlyList<ILun> secondaries, IReadOnlyList<MetadataArchive> archives, TimeProvider clock)
    {
        var (lun, source) = (new PatchedLun(device), await MetadataSource.FindAsync(device, archives));
        var plan = new RepairPlan(source, await RecordRepair.OpenAsync(lun, source.Group));
        var domain = plan.Domain;
        plan.EndStep(lun, RepairArea.Records, "rewrite the superblock");
        await plan.RelabelAsync(lun, source.Group.PhysicalVolumes[0]);
        foreach (var secondary in secondaries)
        {
            await plan.RelabelAsync(new PatchedLun(secondary), await LabelRepair.IdentifyAsync(secondary, domain));
        }
        // Repair the slots before the metadata copies, after which a repeated repair would treat the source as the last commit. Use
        // archives only for the last commit: a volume in older metadata may have been deleted, and its archived slot would present other
        // data as that disk.
        await SlotRepair.RunAsync(domain, source.IsLastCommit ? archives : []);
        plan.EndStep(lun, RepairArea.Records, "rebuild the damaged slots");
        await plan.RepairLeasesAsync(lun, clock);
        await plan.CheckSourceAsync();
        await CopyRepair.RunAsync(lun, source);
        plan.EndStep(lun, RepairArea.Metadata, "rewrite the damaged or outdated metadata copies");
        await RecordRepair.EraseSegmentsAsync(domain);
        plan.EndStep(lun, RepairArea.Records, "discard the damaged segments of the journal");
        return plan;
    }

    /// <summary>The volumes that cannot be read even after the repair, each with the reason.</summary>
    public async Task<List<string>> FindLostAsync()
    {
        var view = await DomainView.ReadAsync(Domain, Domain.Group);
        var volumes = view.Volumes.Where(volume => volume.Tags.IsUsable).ToList();
        Dictionary<Guid, string?> faults = [];
        foreach (var volume in volumes)
        {
            faults[volume.Uuid] = SlotRepair.IsGuessed(volume)
                ? "its slot was lost, so its name, format and size are guesses. "
                    + $"To accept them: spm volume set {volume.Name} --legality legal"
                : !volume.MayStayActive ? string.Join("; ", volume.Problems.Select(problem => problem.Text))
                : Domain.Devices.Missing(view.Group, view.Group.Find(volume.Name)!) is { } device
                    ? $"{device} is not visible. If it has lost its label, specify it with --device" : await view.HeaderFaultAsync(volume);
        }
        string? Inherited(VolumeInfo volume) => (ImageChain.Of(volume, view.Find) as ImageChain.Whole)?.Volumes
            .FirstOrDefault(layer => faults.GetValueOrDefault(layer.Uuid) is not null) is { } parent
                ? $"it depends on {parent.Name}" : null;
        return
        [
            .. from volume in volumes
               let fault = faults[volume.Uuid] ?? Inherited(volume)
               where fault is not null
               select $"{RestoreLosses.Named(volume.Alias, volume.Name)}: {fault}",
        ];
    }

    async Task RelabelAsync(PatchedLun lun, PhysicalVolume pv)
    {
        Foreign.AddRange((await LabelRepair.RunAsync(lun, Source.Group, pv)).Select(signature => (lun.Path, signature)));
        EndStep(lun, RepairArea.Label, $"write the label of {lun.Path} (physical volume {pv.Uuid})");
    }

    async Task RepairLeasesAsync(PatchedLun lun, TimeProvider clock)
    {
        var records = await new HostRecordStore(Domain).ReadAllAsync();
        var joined = (await LeaseDump.HostsAsync(Domain.Ids, Domain.Geometry)).Where(host => host.Record is { OwnerId: > 0 });
        var maps = await RecordRepair.ResetMapsAsync(Domain);
        EndStep(lun, RepairArea.Records, "empty the damaged activation maps");
        await LockspaceRepair.FreeLeasesAsync(Domain, clock);
        EndStep(lun, RepairArea.Records, "rewrite the damaged sectors of the leases");
        var freed = await LockspaceRepair.FreeHostIdsAsync(Domain, records);
        EndStep(lun, RepairArea.Records, "free the damaged host ids");
        await RecordRepair.EraseHostRecordsAsync(Domain);
        EndStep(lun, RepairArea.Records, "erase the damaged host records");

        // R48: where both the map and the lease are damaged, a missing record does not prove that the host id was unused.
        var used = records.Where(pair => pair.Reading(0) is not HostRecordReading.Absent).Select(pair => pair.Host).Union(maps)
            .Intersect(freed).Union(joined.Select(host => host.HostId)).ToList();
        FreesUsedHostId = freed.Intersect(used).Any();
        if (maps.Intersect(used).Any())
        {
            Risks.Add("activation maps are lost, so the disk of a running guest could be deleted or opened twice: stop all guests first");
        }
    }

    async Task CheckSourceAsync()
    {
        Risks.AddRange(Source.IsCommitted ? [] : await RestoreLosses.FindAsync(Domain, Source.Group));
        var maps = await ActivationMaps.ReadAllAsync(Domain);
        if (!Source.IsLastCommit
            && Enumerable.Range(SlotGeometry.FirstSlot, SlotGeometry.MaximumVolumes).SelectMany(slot => maps.UsersOf(slot)).Any())
        {
            Risks.Add("volumes are active, and may use extents that this metadata lacks: stop all guests first");
        }
    }

    /// <summary>Records the writes since the previous step as a new step, if there are any.</summary>
    void EndStep(PatchedLun lun, RepairArea area, string text)
    {
        if (lun.Patches.Except(Steps.SelectMany(step => step.Patches)).ToList() is [_, ..] patches)
        {
            Steps.Add(new RepairStep(area, text, patches));
        }
    }
}
