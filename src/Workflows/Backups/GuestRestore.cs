using OvirtSpm.VolumeOps;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Verifies a guest's backup, restores its disks as new ones, and then registers and defines the guest.</summary>
/// <remarks>
/// It keeps no state. A disk has a temporary alias until the guest is registered, so a repeated run reuses only disks that no guest has
/// written to. The alias identifies the backup, and the end of the UUID identifies the guest.
/// </remarks>
/// <param name="copyName">From <c>--name</c>, or null.</param>
sealed class GuestRestore(WorkflowContext context, GuestSource source, string? copyName)
{
    readonly GuestArchive archive = source.Archive;
    readonly string name = copyName ?? source.Archive.Definition.Name;
    List<RestoreTarget> domains = [];

    List<VolumeReply> Volumes => [.. domains.SelectMany(domain => domain.Volumes)];

    StagedDisks Staging => field ??= new(context, "restore", GuestSource.KeyOf(name));

    /// <param name="url">The node of the destination domain, or null to choose among the host's domains.</param>
    public async Task<DefinitionReply> RunAsync(string? url)
    {
        PortabilityCheck.RequireName(name);
        var chosen = url is null ? null : await RestoreTarget.ReadAsync(context, null, url, wait: false);
        var others = (await RestoreTarget.OthersAsync(context, chosen)).Where(other => other.Value is { IsLocal: false }).ToList();
        domains = [.. others.Select(other => other.Value).Prepend(chosen).OfType<RestoreTarget>()];
        // A failed attempt may have filled the domain, so its disks decide before the free space does.
        var target = chosen ?? domains.Find(domain => archive.Disks.Any(disk => Staged(disk, domain.Volumes) is not null))
            ?? domains.Find(domain => domain.Volumes.Any(Staging.IsLeftover)) ?? await PlaceAsync(others);
        await using var node = context.Connect(target.Url!);
        var guest = await node.FindGuestAsync(name);
        // An interrupted run may have registered the guest without renaming its disks.
        if (guest is null || !archive.Disks.Any(disk => guest.Disks.Contains(Staged(disk, target.Volumes)?.Image)))
        {
            guest = await RestoreAsync(node, target);
        }
        var volumes = await node.AskAsync(new ListVolumesRequest());
        foreach (var disk in archive.Disks)
        {
            if (Staged(disk, volumes) is { } staged)
            {
                await node.AskAsync(new VolumeChange.Rename(AliasOf(disk)) { Volume = staged.Volume });
            }
        }
        await source.DefineAsync(node, guest);
        if (copyName is not null)
        {
            context.Note("inside, the copy is its original, with the same host name, machine id, SSH host keys and fixed addresses");
        }
        return guest;
    }

    async Task<RestoreTarget> PlaceAsync(List<Answer<DomainNode, RestoreTarget>> shared)
    {
        var original = archive.Disks.Select(disk => source.ManifestOf(disk)?.Domain).FirstOrDefault();
        var preferred = shared.Where(other => other.Value!.Domain.Domain == original).Select(other => other.Domain);
        var node = await Placement.ChooseAsync(context, [.. shared.Select(other => other.Domain)], [.. preferred]);
        return await RestoreTarget.ReadAsync(context, null, node.Url, wait: false);
    }

    async Task<DefinitionReply> RestoreAsync(NodeClient node, RestoreTarget target)
    {
        var definition = copyName is null ? archive.Definition : new CopiedDefinition(copyName, context.NoteOnce).Of(archive.Definition);
        await node.StepAsync(new DefinitionStep.CheckVacancy(name, $"{definition.Root}"));
        CheckOriginals();
        await source.VerifyAsync();
        foreach (var domain in domains)
        {
            await DeleteLeftoversAsync(domain.Url!, keepsStaged: domain.Url == target.Url);
        }
        target = await RestoreTarget.ReadAsync(context, null, target.Url, wait: false);
        Dictionary<string, VolumeReply> restored = [];
        try
        {
            await RequireSpaceAsync(target);
            foreach (var disk in archive.Disks)
            {
                var volume = Staged(disk, target.Volumes) ?? await ImportAsync(target, disk);
                restored[disk.Target] = volume with { Alias = AliasOf(disk) };
            }
            var data = await source.ConnectAsync(definition, restored, domains, isCopy: copyName is not null);
            return (await node.StepAsync(new DefinitionStep.Restore(name, data))).Guest!;
        }
        catch (Refusal full) when (full.Code == RefusalCode.NoSpace)
        {
            // The running guests need the space more than a repetition does.
            await DeleteLeftoversAsync(target.Url!, keepsStaged: false);
            throw;
        }
        catch (Exception) when (restored.Count > 0)
        {
            var aliases = archive.Disks.Where(disk => restored.ContainsKey(disk.Target)).Select(StagedAliasOf);
            context.Note($"these restored disks stay until you repeat the command or delete them: {string.Join(", ", aliases)}");
            throw;
        }
    }

    void CheckOriginals()
    {
        bool IsOriginal(VolumeReply volume) =>
            PortableXml.WritableReferences(archive.Definition).Any(disk => disk.HasIdentity(volume.Image, volume.Disk));

        if (copyName is null && Volumes.Find(one => one.ActiveOn is not [] && IsOriginal(one)) is { } used)
        {
            throw Refusal.Conflict($"the original guest may be running: its disk '{used.Alias}' is active on "
                + $"{string.Join(", ", DiskSummary.HostsOf(used))}. Stop it, or restore a copy with --name.");
        }
        foreach (var survivor in Volumes.Where(one => copyName is null && VolumePart.IsTop(one) && IsOriginal(one)))
        {
            context.Warn($"the original's disk '{survivor.Alias ?? survivor.Volume}' still exists, and may be newer than the backup. If "
                + "no other guest has it, you can exchange a restored disk for it with 'spm guest detach' and 'spm guest attach', which "
                + "reset the device's bus, serial and boot order.");
        }
    }

    /// <param name="keepsStaged">Keeps those that this run can reuse.</param>
    async Task DeleteLeftoversAsync(string url, bool keepsStaged)
    {
        await using var node = context.Connect(url);
        // Version 1.1.0 ended a UUID with the key of the disk.
        await GuestSource.EndFillingAsync(node, [.. archive.Disks.Select(KeyOf)]);
        await Staging.DeleteLeftoversAsync(node, keepsStaged ? [.. archive.Disks.Select(StagedAliasOf)] : []);
    }

    async Task RequireSpaceAsync(RestoreTarget target)
    {
        var bytes = RestoreSpace.RecordBytes(target.Domain);
        foreach (var disk in archive.Disks.Where(disk => Staged(disk, target.Volumes) is null))
        {
            bytes += await source.MeasureAsync(disk, source.ManifestOf(disk)!.Format, target.Domain);
        }
        RestoreSpace.Require(name, bytes, target);
    }

    async Task<VolumeReply> ImportAsync(RestoreTarget target, ArchivedDisk disk)
    {
        using var content = await source.OpenAsync(disk);
        var format = source.ManifestOf(disk)!.Format == "raw" ? "raw" : "cow";
        var request = new CreateVolumeRequest(
            Staging.NewUuid(), null, 0, format, StagedAliasOf(disk), Request: new RequestIds(0, Guid.NewGuid()).Next(),
            Unique: true);
        await using var pool = target.OpenTransfer(context.Connect);
        return await context.WithBarAsync($"restoring {disk.Target}", progress =>
            pool.ImportAsync(request, content, progress, context.Stop));
    }

    string KeyOf(ArchivedDisk disk) => GuestSource.KeyOf($"{name} {disk.Target} {disk.Image} {disk.Id}");

    string StagedAliasOf(ArchivedDisk disk) => Staging.AliasOf(disk.Target, KeyOf(disk));

    VolumeReply? Staged(ArchivedDisk disk, IEnumerable<VolumeReply> volumes) =>
        volumes.FirstOrDefault(volume => volume.State == "ready" && volume.Alias == StagedAliasOf(disk));

    /// <summary>The original's alias if it is valid and free, and otherwise one that is derived from the guest's name.</summary>
    string AliasOf(ArchivedDisk disk)
    {
        var taken = Volumes.Select(volume => volume.Alias).ToHashSet();
        if (copyName is null && source.ManifestOf(disk)?.Alias is { } former && TextRules.IsPrintable(former) && !taken.Contains(former))
        {
            return former;
        }
        return CopiedDefinition.DiskName(name, disk.Target, taken);
    }
}
