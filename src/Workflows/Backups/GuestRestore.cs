using System.Security.Cryptography;
using System.Text;
using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Guests.Definitions;
using OvirtSpm.VolumeOps;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Verifies a guest's backup, restores its disks as new ones, and then registers and defines the guest.</summary>
/// <remarks>
/// It keeps no state. A disk has a temporary alias until the guest is registered, so a repeated run reuses only disks that no guest has
/// written to.
/// </remarks>
/// <param name="copyName">From <c>--name</c>, or null.</param>
sealed class GuestRestore(WorkflowContext context, GuestArchive archive, BackupCatalog catalog, string? copyName)
{
    readonly string name = copyName ?? archive.Definition.Name;
    List<RestoreTarget> domains = [];

    IEnumerable<VolumeReply> Volumes => domains.SelectMany(domain => domain.Volumes);

    /// <param name="url">The node of the destination domain, or null to choose among the host's domains.</param>
    public async Task<DefinitionReply> RunAsync(string? url)
    {
        PortabilityCheck.RequireName(name);
        var target = await ChooseDomainAsync(url);
        await using var node = context.Connect(target.Url!);
        var guest = (await node.StepAsync(new(DefinitionAction.Find, name))).Guest;
        // An interrupted run may have registered the guest without renaming its disks.
        if (guest is null || !archive.Disks.Any(disk => guest.Disks.Contains(Staged(disk, target.Volumes)?.Image)))
        {
            guest = await RestoreAsync(node, target);
        }
        var volumes = await node.AskAsync(new ListVolumesRequest());
        foreach (var disk in archive.Disks)
        {
            await (Staged(disk, volumes) is { } staged
                ? node.AskAsync(new VolumeChange.Rename(AliasOf(disk)) { Volume = staged.Volume }) : Task.CompletedTask);
        }
        try
        {
            await node.StepAsync(new(DefinitionAction.Define, name));
        }
        catch (Refusal failed)
        {
            context.Warn($"the guest is not defined in this host's libvirt yet: {failed.Message}");
        }
        return guest;
    }

    async Task<RestoreTarget> ChooseDomainAsync(string? url)
    {
        var chosen = url is null ? null : await RestoreTarget.ReadAsync(context, null, url, wait: false);
        var others = (await RestoreTarget.OthersAsync(context, chosen)).Where(other => other.Value is { IsLocal: false }).ToList();
        domains = [.. others.Select(other => other.Value).Prepend(chosen).OfType<RestoreTarget>()];
        chosen ??= domains.Find(domain => archive.Disks.Any(disk => Staged(disk, domain.Volumes) is not null));
        var original = archive.Disks.Select(disk => GuestArchives.BackupOf(disk, catalog)?.Manifest.Domain).FirstOrDefault();
        return chosen ?? await RestoreTarget.ReadAsync(context, null, (await Placement.ChooseAsync(
            context, [.. others.Select(other => other.Domain)],
            [.. others.Where(other => other.Value!.Domain.Domain == original).Select(other => other.Domain)])).Url, wait: false);
    }

    async Task<DefinitionReply> RestoreAsync(NodeClient node, RestoreTarget target)
    {
        var definition = copyName is null ? archive.Definition : PortableXml.Edit(archive.Definition, Rename);
        await node.StepAsync(new(DefinitionAction.CheckVacancy, name, $"{definition.Root}"));
        bool IsOriginal(VolumeReply volume) => PortableXml.WritableDisks(definition).Any(disk =>
            volume.Disk is null || PortableXml.IsBranchWithoutId(disk)
                ? volume.Image == $"{PortableXml.ImageOf(disk)}" : volume.Disk == $"{PortableXml.IdOf(disk)}");
        if (copyName is null && Volumes.FirstOrDefault(one => one.ActiveOn is not [] && IsOriginal(one)) is { } used)
        {
            throw Refusal.Conflict($"the original guest may be running: its disk '{used.Alias}' is active on "
                + $"{string.Join(", ", DiskSummary.HostsOf(used))}. Stop it, or restore a copy with --name.");
        }
        Dictionary<ArchivedDisk, StoredBackup> backups = [];
        foreach (var disk in archive.Disks)
        {
            var problem = GuestArchives.BackupOf(disk, catalog) is not { } backup ? $"{disk.Checkpoint}/{disk.File} is missing"
                : await catalog.VerifyAsync(backups[disk] = backup, context.Stop);
            if (problem is not null)
            {
                throw Refusal.Damaged($"{disk.Target} cannot be restored: {problem}. Nothing was changed. Put that backup back, or select "
                    + "another one with --checkpoint.");
            }
        }
        if (archive.Disks.DistinctBy(disk => disk.Checkpoint).Count() > 1)
        {
            context.Warn("the disks were backed up at different times: "
                + string.Join(", ", backups.Select(one => $"{one.Key.Target} at {one.Value.Manifest.Taken:yyyy-MM-dd HH:mm:ss} UTC")));
        }
        Dictionary<string, VolumeReply> restored = [];
        foreach (var (disk, backup) in backups)
        {
            var volume = Staged(disk, target.Volumes) ?? await ImportAsync(node, target, disk, backup);
            restored[disk.Target] = volume with { Alias = AliasOf(disk) };
        }
        definition = PortableXml.Edit(definition, copy => copy.Disks.ToList().ForEach(disk => Connect(disk, restored)));
        var data = (archive with { Definition = definition }).Format();
        return (await node.StepAsync(new(DefinitionAction.Restore, name, Data: data))).Guest!;
    }

    async Task<VolumeReply> ImportAsync(NodeClient node, RestoreTarget target, ArchivedDisk disk, StoredBackup backup)
    {
        // The SPM would keep the upload of a killed run, with its space and its alias, until it times out.
        var key = KeyOf(disk);
        foreach (var task in (await node.TasksAsync()).Where(one => !one.HasEnded && one.Volume.EndsWith(key, StringComparison.Ordinal)))
        {
            await node.EndTaskAsync(task.Task);
        }
        if (Staged(disk, await node.AskAsync(new ListVolumesRequest())) is { } completed)
        {
            return completed;
        }
        using var content = await LayeredDisk.OpenAsync(catalog.ChainOf(backup).Select(link => link.File), PlainFile.OpenImage);
        var request = new CreateVolumeRequest(
            $"{Guid.NewGuid()}"[..^key.Length] + key, null, 0, backup.Manifest.Format == "raw" ? "raw" : "cow", StagedAliasOf(disk),
            Request: new RequestIds(0, Guid.NewGuid()).Next(), Unique: true);
        await using var pool = target.OpenTransfer(context.Connect);
        return await context.WithBarAsync($"restoring {disk.Target}", progress =>
            pool.ImportAsync(request, new ImageSource(backup.File, DiskFormat.Raw, content, content.SizeBytes), progress, context.Stop));
    }

    /// <summary>A disk without a backup stays if it still exists, unless a copy would share it with the original for writing.</summary>
    void Connect(DomainDisk disk, Dictionary<string, VolumeReply> restored)
    {
        var (source, image) = (disk.Element.Element("source"), PortableXml.ImageOf(disk)?.ToString());
        if (source is null || image is null && disk.Layers is [])
        {
            return;
        }
        if (restored.TryGetValue(disk.Target, out var volume))
        {
            source.ReplaceAttributes(new XAttribute("image", volume.Image), new XAttribute("alias", volume.Alias!));
            return;
        }
        var exists = image is not null ? Volumes.Any(one => one.Image == image || one.Volume == image)
            : disk.ReadOnly && (disk.Layers[0].Type is not ("file" or "block") || Path.Exists(disk.Layers[0].Path));
        var stays = exists && (disk.ReadOnly || copyName is null);
        if (!stays || !disk.ReadOnly)
        {
            context.Warn($"{disk.Target} ({PortableXml.AliasOf(disk) ?? image ?? disk.Layers[0].Path}) is not in the backup, so "
                + (stays ? "it keeps its present content" : "the guest is restored without it"));
        }
        if (!stays)
        {
            (disk.IsCdrom ? source : disk.Element).Remove();
        }
    }

    void Rename(DomainXml copy)
    {
        var (root, uuid) = (copy.Root, Guid.NewGuid());
        root.SetElementValue("name", name);
        root.SetElementValue("uuid", uuid);
        root.Element("genid")?.SetValue(Guid.NewGuid());
        root.Elements("sysinfo").Descendants("entry").Where(entry => (string?)entry.Attribute("name") == "uuid").Remove();
        // libvirt then derives the NVRAM's path from the new name.
        root.Elements("os").Elements("nvram").Nodes().Remove();
        root.Elements("os").Elements("nvram").Attributes("type").Remove();
        foreach (var card in root.Elements("devices").Elements("interface"))
        {
            var tail = string.Join(':', RandomNumberGenerator.GetBytes(3).Select(part => $"{part:x2}"));
            card.Elements().Where(child => child.Name.LocalName is "mac" or "target").Remove();
            card.Add(new XElement("mac", new XAttribute("address", $"52:54:00:{tail}")));
        }
    }

    string KeyOf(ArchivedDisk disk) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{name} {disk.Target} {disk.Image} {disk.Id}")))[..12];

    string StagedAliasOf(ArchivedDisk disk) => $"{disk.Target}.restoring-{KeyOf(disk)}";

    VolumeReply? Staged(ArchivedDisk disk, IEnumerable<VolumeReply> volumes) =>
        volumes.FirstOrDefault(volume => volume.State == "ready" && volume.Alias == StagedAliasOf(disk));

    /// <summary>The original's alias if it is valid and free, and otherwise one that is derived from the guest's name.</summary>
    string AliasOf(ArchivedDisk disk) => Enumerable.Range(1, int.MaxValue)
        .Select(count => $"{string.Concat(name.Replace('@', '_').EnumerateRunes().Take(40))}-{disk.Target}{(count > 1 ? $"-{count}" : "")}")
        .Prepend(copyName is null ? GuestArchives.BackupOf(disk, catalog)?.Manifest.Alias : null).OfType<string>()
        .First(alias => TextRules.IsPrintable(alias) && Volumes.All(volume => volume.Alias != alias));
}
