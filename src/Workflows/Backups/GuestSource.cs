using System.Security.Cryptography;
using System.Text;
using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Guests.Definitions;

namespace OvirtSpm.Workflows.Backups;

/// <summary>A guest's archive with its disks' backups, and the steps that both kinds of guest restore share.</summary>
sealed class GuestSource(WorkflowContext context, BackupCatalog catalog, StoredArchive stored, GuestArchive archive)
{
    public GuestArchive Archive => archive;

    /// <summary>The arguments by which the user has selected this backup.</summary>
    public required (string Place, string Guest, string? Checkpoint) Asked { get; init; }

    /// <param name="place">A backup directory, or the folder of one of its checkpoints.</param>
    /// <param name="url">The node of a domain that the user has named.</param>
    /// <inheritdoc cref="ArchiveFolder.FindAsync"/>
    public static async Task<GuestSource> FindAsync(WorkflowContext context, string place, string guest, string? checkpoint, string? url)
    {
        async Task<RestoreTarget?> ReadChosenAsync() => url is null ? null : await RestoreTarget.ReadAsync(context, null, url, wait: false);

        var asked = (place, guest, checkpoint);
        var namesakes = new Namesakes(context, ReadChosenAsync);
        var holder = await namesakes.GuestNamedAsync(guest);
        var path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(place == "" ? "." : place));
        var isCheckpoint = IsCheckpointOf(path, guest, holder);
        var namedFolder = isCheckpoint ? path : null;
        if (isCheckpoint && Path.GetDirectoryName(path) is { } parent)
        {
            // The increments in a checkpoint's folder depend on its siblings.
            (path, checkpoint) = (parent, checkpoint ?? Path.GetFileName(path));
        }
        var catalog = new BackupCatalog(path, PlainFile.OpenImage, namedFolder: namedFolder);
        if (checkpoint is null)
        {
            catalog.RefuseDeniedFolders();
            catalog.BrokenLinks.ForEach(link => context.Warn(link.Description));
        }
        var (stored, archive) = await ArchiveFolder.FindAsync(
            catalog, guest, checkpoint, BackupOrigins.Of(context, ReadChosenAsync), namesakes, holder);
        if (stored.Uuid == holder && stored.Name != guest)
        {
            var rivals = ArchiveFolder.In(catalog).Where(one => one.Name == guest && one.Uuid != holder).Select(one => one.Uuid);
            foreach (var rival in rivals.Distinct())
            {
                context.Note($"using the backups of {holder}, which is named '{guest}' now, and not of {rival}, which had that name");
            }
        }
        if (checkpoint is null && stored.BackupsIn(catalog).MaxBy(one => one.Manifest.Taken) is { } newest)
        {
            catalog.RefuseHiddenSuccessors(newest.Manifest);
        }
        var doubts = DoubtfulBackup.In(stored, archive.Definition, catalog);
        var domains = doubts is [] ? [] : await RestoreTarget.AnsweringAsync(context, await ReadChosenAsync());
        // A refusal names the newest backup. Warnings end with it, because their commands are run in order.
        foreach (var doubtful in checkpoint is null ? Enumerable.Reverse(doubts) : doubts)
        {
            await doubtful.CheckAsync(context, domains, isChosen: checkpoint is not null);
        }
        context.Note($"restoring {stored.File}");
        var (usable, losses) = await ArchiveFolder.WithoutLostReadOnlyDisksAsync(
            stored, archive.Definition, catalog, readsData: true, context.Stop);
        losses.ForEach(context.Warn);
        return new GuestSource(context, catalog, usable, archive with { Disks = usable.Disks }) { Asked = asked };
    }

    /// <summary>The user's command, for another guest and with other options.</summary>
    public string CommandFor(string guest, string options)
    {
        var checkpoint = Asked.Checkpoint is null ? "" : $"--checkpoint {Shell.Word(Asked.Checkpoint)} ";
        return $"'spm guest restore {Shell.Names(Asked.Place, guest, checkpoint + options)}'";
    }

    /// <summary>Twelve hexadecimal digits, which fit the end of a UUID.</summary>
    public static string KeyOf(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)))[..12];

    public static string NewUuid(string key) => $"{Guid.NewGuid()}"[..^key.Length] + key;

    public static bool HasKey(string volume, string key) => volume.EndsWith(key, StringComparison.Ordinal);

    /// <summary>The SPM would keep the upload or copy of a killed run, with its space and its alias, until it times out.</summary>
    public static async Task EndFillingAsync(NodeClient node, IReadOnlyList<string> keys)
    {
        foreach (var task in await node.TasksAsync())
        {
            if (task is { Kind: "upload" or "copy", HasEnded: false } && keys.Any(key => HasKey(task.Volume, key)))
            {
                await node.EndTaskAsync(task.Task);
            }
        }
    }

    /// <returns>Null if the backup is missing.</returns>
    public BackupManifest? ManifestOf(ArchivedDisk disk) => stored.BackupOf(disk, catalog)?.Manifest;

    /// <exception cref="Refusal">A disk cannot be restored.</exception>
    public async Task VerifyAsync()
    {
        DefinitionGate.RequireRestorable(archive);
        if (await ArchiveFolder.DiskProblemAsync(stored, catalog, readsData: true, context.Stop) is { } problem)
        {
            throw Refusal.Damaged($"{problem}. Nothing was changed. Put that backup back, or select another one with --checkpoint.");
        }
        if (stored.AgeWarning(catalog) is { } age)
        {
            context.Warn(age);
        }
        WarnOfInstants();
        if (archive.FirmwareWarning is { } fault)
        {
            context.Warn($"{fault}. --checkpoint selects another backup");
        }
    }

    /// <summary>Opens a disk's content, after <see cref="VerifyAsync"/>.</summary>
    public async Task<ImageSource> OpenAsync(ArchivedDisk disk)
    {
        var backup = stored.BackupOf(disk, catalog)!;
        var content = await LayeredDisk.OpenAsync(catalog.ChainOf(backup).Select(link => link.File), PlainFile.OpenImage);
        return new ImageSource(backup.File, DiskFormat.Raw, content, content.SizeBytes);
    }

    /// <inheritdoc cref="RestoreSpace.BytesOf"/>
    public async Task<long> MeasureAsync(ArchivedDisk disk, string? format, DomainReply domain)
    {
        using var content = await OpenAsync(disk);
        return RestoreSpace.BytesOf(content.File, format == "raw", domain);
    }

    /// <summary>The archive with a definition that names the restored disks.</summary>
    /// <param name="restored">The restored disks, by target.</param>
    /// <param name="isCopy">The guest is restored beside its original.</param>
    public async Task<byte[]> ConnectAsync(
        DomainXml definition, Dictionary<string, VolumeReply> restored, IReadOnlyList<RestoreTarget> domains, bool isCopy)
    {
        var unsaved = new UnsavedDisks(context, domains, archive.Definition, isCopy);
        var copy = DomainXml.Parse($"{definition.Root}");
        CopiedDefinition.RenewGeneration(copy);
        foreach (var disk in copy.Disks)
        {
            if (disk.Element.Element("source") is not { } source)
            {
                continue;
            }
            if (restored.TryGetValue(disk.Target, out var volume))
            {
                WarnOfAge(disk);
                RegisteredSource.Redirect(source, volume.Image, volume.Alias);
            }
            else if (!await unsaved.KeepAsync(disk, isSaved: archive.Disks.Any(one => one.Target == disk.Target)))
            {
                (disk.IsCdrom ? source : disk.Element).Remove();
            }
        }
        return (archive with { Definition = copy, Settings = isCopy ? archive.Settings?.ForCopy() : archive.Settings }).Format();
    }

    public async Task DefineAsync(NodeClient node, DefinitionReply guest)
    {
        try
        {
            await node.StepAsync(new DefinitionStep.Define($"{guest.Uuid}"));
        }
        catch (Refusal failed)
        {
            context.Warn($"the guest is not defined in this host's libvirt yet: {failed.Message}");
        }
    }

    /// <summary>Whether the folder itself has the guest's archive, under any of its names.</summary>
    static bool IsCheckpointOf(string folder, string guest, Guid? holder)
    {
        if (File.Exists(ArchiveFolder.PathOf(folder, guest)))
        {
            return true;
        }
        var isUuid = Guid.TryParse(guest, out _);
        if (!Directory.Exists(folder) || !isUuid && holder is null)
        {
            return false;
        }
        return BackupManifest.FilesIn(folder, $"*{ArchiveFolder.Suffix}")
            .Any(file => isUuid || ArchiveFolder.ReadIndex(folder, file)?.Uuid == holder);
    }

    void WarnOfAge(DomainDisk restored)
    {
        var times = archive.Disks.ToDictionary(disk => disk.Target, disk => ManifestOf(disk)?.Taken);
        if (restored.ReadOnly && times.GetValueOrDefault(restored.Target) is { } taken && taken < times.Values.Max())
        {
            context.Warn($"the read-only disk {restored.Target} is from {taken:yyyy-MM-dd HH:mm:ss} UTC, and lacks any later changes");
        }
    }

    /// <summary>H13: compares the times, because equal checkpoint names do not prove one instant.</summary>
    void WarnOfInstants()
    {
        var writable = PortableXml.WritableDisks(archive.Definition).Select(disk => disk.Target);
        var backups = archive.Disks.IntersectBy(writable, disk => disk.Target).ToDictionary(disk => disk.Target, disk => ManifestOf(disk)!);
        if (backups.Values.DistinctBy(backup => backup.Taken).Count() < 2)
        {
            return;
        }
        var times = string.Join(", ", backups.Select(one => $"{one.Key} at {one.Value.Taken:yyyy-MM-dd HH:mm:ss} UTC"));
        var isPerDomain = backups.Values.GroupBy(backup => backup.Domain).All(same => same.DistinctBy(one => one.Taken).Count() == 1);
        context.Warn($"the disks were backed up at different times: {times}{(isPerDomain ? ". They are consistent only per domain" : "")}");
    }
}
