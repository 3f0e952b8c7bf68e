using OvirtSpm.DataPath.Disks;
using OvirtSpm.VolumeOps;
using OvirtSpm.Workflows.Backups;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>Copies a stopped guest's disks, each in its own domain and on its own template, and registers the copy.</summary>
/// <remarks>A repetition copies all disks again, because the original may have run in between.</remarks>
sealed class GuestClone(WorkflowContext context, WholeGuest original, CloneGuestRequest request)
{
    readonly string name = request.Name.Trim();

    string Key => GuestSource.KeyOf($"{original.Reply.Uuid} {name}");

    StagedDisks Staging => field ??= new(context, "clone", Key);

    public async Task<DefinitionReply> RunAsync()
    {
        var pool = await PoolDisks.ReadAsync(context);
        var copy = await original.Own.StepAsync(new DefinitionStep.Find(name));
        if (copy is null or { State: DefinitionReply.Damaged })
        {
            copy = await CreateAsync(pool);
            pool = await PoolDisks.ReadAsync(context);
        }
        else if (!copy.Disks.SelectMany(pool.WithId).Any(IsStaged))
        {
            throw Refusal.Conflict($"a guest named '{name}' already exists. Choose another name, or delete that guest.");
        }
        if (request.Restart)
        {
            copy = await original.Own.Service.GuestControl!.SetAsync(name, new(Restart: true));
            original.Report(copy);
        }
        var taken = pool.All.Select(disk => disk.Top.Alias).ToHashSet();
        foreach (var disk in copy.Disks.SelectMany(pool.WithId).Where(IsStaged))
        {
            await using var node = context.Connect(disk.Domain.Url);
            var target = disk.Name[..^Staging.AliasOf("", Key).Length];
            var rename = new VolumeChange.Rename(CopiedDefinition.DiskName(name, target, taken)) { Volume = disk.Top.Volume };
            await FailoverOf(node).RunAsync(() => node.AskAsync(rename));
        }
        await original.TryDefineAsync(copy.Uuid);
        return copy;
    }

    FailoverWait FailoverOf(NodeClient node) => new([node], context.Progress, context.Stop) { WaitsInAnyPool = true };

    bool IsStaged(PlacedDisk disk) => disk.Name.EndsWith(Staging.AliasOf("", Key), StringComparison.Ordinal);

    async Task<DefinitionReply> CreateAsync(PoolDisks pool)
    {
        original.RequireStopped("cloned");
        original.RequireDataInPool("cloned");
        RequireWhole(original.Reply);
        var archive = await original.ReadArchiveAsync();
        var definition = new CopiedDefinition(name, context.NoteOnce).Of(archive.Definition);
        CopiedDefinition.RenewGeneration(definition);
        var drives = PortableXml.WritableDisks(definition).Select(drive => (Drive: drive, Disk: DiskOf(drive, pool))).ToList();
        if (drives is [])
        {
            throw Refusal.Conflict($"guest '{original.Name}' has no writable disk in the pool.");
        }
        if (original.Reply is { State: DefinitionReply.Saved, Host: var host })
        {
            throw Refusal.Conflict($"guest '{original.Name}' was not cloned, because it is saved on '{host}', so its disks lack what is in "
                + "its memory. Start it there, and shut it down.");
        }
        await using var home = context.Connect(drives[0].Disk.Domain.Url);
        await RequireVacancyAsync(home, definition);
        var domains = drives.Select(one => one.Disk.Domain.Url).Distinct().ToList();
        await DeleteLeftoversAsync(context, domains);
        try
        {
            await CopyAsync(drives, pool);
            if ((await original.RereadAsync()).Record.Run != original.Record.Run)
            {
                throw Refusal.Conflict($"guest '{original.Name}' was not cloned, because it was started or changed meanwhile.");
            }
        }
        catch (Exception failed) when (failed is Refusal or OperationCanceledException)
        {
            await DeleteLeftoversAsync(context with { Progress = new() }, domains).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
        // Two machines must not share the secrets of a TPM.
        var cloned = new GuestArchive(definition, archive.Firmware.Part(FirmwareState.Nvram)) { Settings = archive.Settings?.ForCopy() };
        var copy = (await FailoverOf(home).RunAsync(() => home.StepAsync(new DefinitionStep.Restore(name, cloned.Format())))).Guest!;
        original.Report(copy);
        return copy;
    }

    static void RequireWhole(DefinitionReply guest)
    {
        if (guest.State is DefinitionReply.Moving or DefinitionReply.Damaged)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' was not cloned, because another operation on it is incomplete. "
                + $"'spm guest info {Shell.Name(guest.Name)}' shows its state.");
        }
    }

    static PlacedDisk DiskOf(DomainDisk drive, PoolDisks pool) => pool.Get($"{ImageReference.Of(drive)!.Id}");

    /// <summary>The refusal of a restore advises options that a clone does not have.</summary>
    async Task RequireVacancyAsync(NodeClient node, DomainXml definition)
    {
        try
        {
            await node.StepAsync(new DefinitionStep.CheckVacancy(name, $"{definition.Root}"));
        }
        catch (Refusal taken) when (taken.Reason == UniqueNames.InUse)
        {
            throw Refusal.Conflict($"libvirt on this host already has a guest named '{name}'. Choose another name, or remove that guest "
                + $"with {Advice.Undefine(name)}.");
        }
    }

    async Task DeleteLeftoversAsync(WorkflowContext output, List<string> domains)
    {
        // H35: only under the claim do all staged disks of this name belong to attempts that have ended.
        await original.RereadAsync();
        foreach (var url in domains)
        {
            await using var node = context.Connect(url);
            await new StagedDisks(output, "clone", Key).DeleteLeftoversAsync(node, []);
        }
    }

    async Task CopyAsync(List<(DomainDisk Drive, PlacedDisk Disk)> drives, PoolDisks pool)
    {
        var taken = pool.All.Select(disk => disk.Top.Alias).ToHashSet();
        for (var done = 0; done < drives.Count; done++)
        {
            var (drive, disk) = drives[done];
            var template = disk.Summary.Snapshots.Prepend(disk.Top).Last().Parent;
            var wanted = new CreateVolumeRequest(
                Staging.NewUuid(), null, 0, disk.Top.Format, Staging.AliasOf(drive.Target, Key), Request: context.NewId(),
                Parent: template, Source: disk.Top.Volume, Unique: true, Flat: disk.Top.Flat == true);
            context.Progress.Step = ((double)done / drives.Count, 1.0 / drives.Count);
            await using var node = context.Connect(disk.Domain.Url);
            var copy = await FailoverOf(node).RunAsync(wanted.Request, id =>
            {
                context.OnStep(id!);
                return node.AskAsync(wanted with { Request = id }, context.Progress, context.Stop);
            });
            RegisteredSource.Redirect(drive.Element.Element("source")!, copy.Image, CopiedDefinition.DiskName(name, drive.Target, taken));
        }
    }
}
