using OvirtSpm.Node.Kinds;
using OvirtSpm.Node.Offline;
using OvirtSpm.Node.Startup;
using OvirtSpm.Storage.Block.Domain.Encryption;
using OvirtSpm.Storage.Block.Kernel;
using OvirtSpm.Storage.Block.Offline;
using OvirtSpm.Storage.Block.Setup;
using OvirtSpm.Terminal;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>A domain on a LUN: a block device, a regular file used as one, or <c>wwid:NAME</c>.</summary>
sealed class LunPlace(DomainAddress address) : SharedPlace
{
    public override string Path => address.Given;

    public override string? WhyMissing()
    {
        try
        {
            return WhyUnavailableAsync(new LunByWwid().PathOf(Path)).GetAwaiter().GetResult();
        }
        catch (Refusal absent)
        {
            return absent.Message;
        }
    }

    public override string? WhySilent() =>
        new KernelMultipath(new MultipathDaemon(ThisHost.BootClock)).Find(LunAccess.PathOf(Path)) is { } map
        ? $"{map.Usable} of {map.Paths.Count} paths to it are usable ({map.ListCommand})"
        : null;

    public override IStoragePool OpenReader() => new LunReader(Open(readOnly: true));

    public override async Task<IControlArea> OpenControlAreaAsync(bool readOnly) => await OpenDomainAsync(readOnly);

    public override async Task<IReadOnlyList<VolumeEnd>> FindImageEndsAsync(string? volume)
    {
        using var lun = Open(readOnly: true);
        var view = await new LunReader(lun).ViewAsync();
        return await new DomainImages(view, await LunReader.UsersAsync(view.Domain, view.Volumes)).EndsAsync(volume);
    }

    public override async Task ExportAsync(RescueExport export, CancellationToken stop)
    {
        using var lun = Open(readOnly: true);
        await export.RunAsync(() => LunDisk.ReadAsync(lun, export.Volume, IsDecidedAsync, stop), CommandPorts.Offline(), stop);
    }

    public override async Task<IReadOnlyList<Finding>> CheckHostAsync()
    {
        using var lun = Open(readOnly: true);
        return await LunCheck.RunAsync(lun, address.SectorSize);
    }

    public override async Task AdoptAsync(Adoption adoption, CancellationToken stop)
    {
        adoption.RefusePoolSize();
        using var device = Open(readOnly: !adoption.Yes);
        var domain = await StorageDomain.OpenAnyAsync(device);
        if (domain is PoolDomain)
        {
            Output.Print(adoption.Json, new AdoptionReply($"{domain.Uuid}", Adopted: true, Written: false),
                $"domain {domain.Uuid} already has the volume 'spm'; nothing to do.");
            return;
        }
        var plan = await AdoptionPlan.CreateAsync(domain, adoption.Options);
        if (!adoption.Yes)
        {
            await ShowAsync(plan, adoption.Json);
            return;
        }
        var adopted = await OfflineAdoption.RunAsync(device, CommandPorts.Offline(), adoption.Options, stop);
        Output.Print(
            adoption.Json, new AdoptionReply($"{adopted.Uuid}", Adopted: true, Written: true, adopted.Group.Epoch, adopted.Group.Seqno),
            $"domain {adopted.Uuid} is adopted: epoch {adopted.Group.Epoch}, seqno {adopted.Group.Seqno}. "
            + "'spm domain release' returns it to oVirt.");
    }

    public override async Task<OvirtInventory> ReadOvirtAsync()
    {
        using var lun = Open(readOnly: true);
        var view = await new LunReader(lun).ViewAsync();
        return await OvirtInventory.ReadAsync(view.Domain.Uuid, async () => (view = await new LunReader(lun).ViewAsync()).Volumes,
            (store, buffer) => view.ImageOf(store) is { } image && image.SizeBytes >= buffer.Length ? image.ReadAsync(0, buffer).AsTask()
                : throw new IOException("it is truncated, or on a LUN that this host cannot see"));
    }

    public override async Task<string> ReleaseAsync(Release release, CancellationToken stop)
    {
        using (var device = Open(readOnly: true))
        {
            var domain = await StorageDomain.OpenAnyAsync(device);
            if (domain is not PoolDomain)
            {
                return $"domain {domain.Uuid} has no volume 'spm'; nothing to do.";
            }
            if (!release.Yes)
            {
                await CheckReturnAsync(release);
                throw Refusal.Conflict($"{Path}: the host records, activation maps and journal of domain {domain.Uuid} would be "
                    + "deleted; its volumes would be kept. Use --yes to proceed.");
            }
        }
        await OfflineRelease.RunAsync(() => Open(), CommandPorts.Offline(), release.Wait, () => CheckReturnAsync(release), stop);
        return $"{Path} belongs to oVirt again. 'spm domain adopt' prepares it for spm once more.";
    }

    public override async Task<IEnumerable<string>> RemoveAsync(bool yes, bool wait, CancellationToken stop)
    {
        using var device = Open();
        return await new DomainRemoval(device, ThisHost.BootClock).RemoveAsync(yes, wait, stop);
    }

    protected override IStoragePool OpenPool(bool wait) =>
        new OfflineStoragePool(Open(), () => Open(), CommandPorts.Offline(), wait);

    protected override IFileTransfer OpenFiles(bool wait) => new OfflineTransfer(Open(), CommandPorts.Offline(), wait);

    protected override MoveEnd OpenMoveEnd()
    {
        var lun = Open();
        return new(
            lun.Path, lun, async () => (await StorageDomain.OpenAnyAsync(lun)).Uuid,
            (ports, wait, stop) => OfflineStoragePool.LeadAsync(lun, ports, wait, stop));
    }

    protected override async Task<(IControlArea Area, Func<NodeParts, KindParts> Parts)> OpenForNodeAsync(NodeServices node)
    {
        var domain = await OpenDomainAsync(readOnly: false);
        foreach (var device in domain.Devices.Missing())
        {
            node.Log.Warn($"{device} is not visible on this host: volumes stored on it cannot be used here");
        }
        return (domain, parts => VolumeGroupParts.Create(parts, domain, () => OpenDomainAsync(readOnly: true)));
    }

    static async Task<string?> WhyUnavailableAsync(string device)
    {
        if (!File.Exists(device))
        {
            return await LuksDevices.WhyAbsentAsync(device) ?? $"{device} does not exist";
        }
        return await LuksDevices.IsLockedAsync(device) ? LuksHeader.LockedAdvice(device) : null;
    }

    ILun Open(bool readOnly = false) => LunAccess.OpenLun(Path, readOnly, address.SectorSize, devices: address.Devices);

    Task<PoolDomain> OpenDomainAsync(bool readOnly) => OrCloseAsync(Open(readOnly), lun => PoolDomain.OpenAsync(lun));

    static async Task ShowAsync(AdoptionPlan plan, bool asJson)
    {
        var held = await HostWatch.HeldAsync(plan.Domain);
        if (asJson)
        {
            Output.WriteJson(new AdoptionReply(
                $"{plan.Domain.Uuid}", Adopted: false, Written: false, OffsetBytes: plan.OffsetBytes, Tags: [.. plan.Tags],
                Notes: [.. plan.Notes], InTheWay: [.. held.Select(holder => holder.Name)]));
            return;
        }
        Console.Out.WriteLine($"domain {plan.Domain.Uuid}, version {plan.Domain.Description.Version}, "
            + $"{plan.Domain.Group.LogicalVolumes.Length} logical volumes. 'spm domain adopt --yes' would add:");
        Console.Out.WriteLine($"  logical volume 'spm', {DomainLimits.ExtentBytes >> 20} MiB "
            + $"at extent {plan.Place.StartExtent} (byte {plan.OffsetBytes} of the LUN)");
        foreach (var tag in plan.Tags.Append($"{PoolTags.EpochPrefix}<version of the SPM lease>"))
        {
            Console.Out.WriteLine($"  volume group tag {tag}");
        }
        foreach (var note in plan.Notes)
        {
            Console.Out.WriteLine($"Note: {note}");
        }
        foreach (var holder in held)
        {
            Console.Out.WriteLine($"Not possible yet: {holder.Name} is in use. If it is powered off, add --wait.");
        }
        Console.Out.WriteLine("Nothing was written. Use --yes to proceed.");
    }
}
