using OvirtSpm.DataPath.Disks;
using OvirtSpm.VolumeOps;
using OvirtSpm.Workflows.Backups;
using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Seeds;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>Copies a guest's disks, each in its own domain and on its own template, and registers the copy.</summary>
/// <remarks>A repetition copies all disks again, because the original may have run in between.</remarks>
sealed class GuestClone(WorkflowContext context, WholeGuest original, string name, bool isOfSnapshot)
{
    DomainXml? prepared;

    public string Name => name;

    string Key => GuestSource.KeyOf($"{original.Reply.Uuid} {name}");

    StagedDisks Staging => field ??= new(context, "clone", Key);

    /// <summary>Whether the guest is this clone, and its disks still have their temporary names.</summary>
    public bool IsUnfinished(DefinitionReply copy, PoolDisks pool) => copy.Disks.SelectMany(pool.WithId).Any(IsStaged);

    /// <summary>Makes the clone's definition, and checks that its name is free.</summary>
    public async Task PrepareAsync(CloneSource source, CloudSeed? seed)
    {
        prepared = new CopiedDefinition(name, context.NoteOnce).Of(source.Archive.Definition);
        CopiedDefinition.RenewGeneration(prepared);
        CloneIdentity.Renew(context, prepared, seed);
        await using var home = context.Connect(source.Drives[0].Disk.Domain.Url);
        await RequireVacancyAsync(home, prepared);
    }

    /// <param name="share">This clone's part of the task's progress.</param>
    public async Task<DefinitionReply> CreateAsync(CloneSource source, PoolDisks pool, (double Start, double Width) share)
    {
        var domains = source.Drives.Select(one => one.Disk.Domain.Url).Distinct().ToList();
        await DeleteLeftoversAsync(context, domains);
        try
        {
            await CopyAsync(source, pool, share);
            if ((await original.RereadAsync()).Record.Run != original.Record.Run && !isOfSnapshot)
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
        var archive = source.Archive;
        var cloned = new GuestArchive(prepared!, archive.Firmware.Part(FirmwareState.Nvram)) { Settings = archive.Settings?.ForCopy() };
        await using var home = context.Connect(domains[0]);
        var copy = (await FailoverOf(home).RunAsync(() => home.StepAsync(new DefinitionStep.Restore(name, cloned.Format())))).Guest!;
        original.Report(copy, cloned.Definition);
        return copy;
    }

    /// <summary>Gives the clone's disks their names, and defines it in libvirt.</summary>
    public async Task FinishAsync(DefinitionReply copy, PoolDisks pool)
    {
        var taken = pool.All.Select(disk => disk.Top.Alias).ToHashSet();
        foreach (var disk in copy.Disks.SelectMany(pool.WithId).Where(IsStaged))
        {
            await using var node = context.Connect(disk.Domain.Url);
            var target = disk.Name[..^Staging.AliasOf("", Key).Length];
            var rename = new VolumeChange.Rename(CopiedDefinition.DiskName(name, target, taken)) { Volume = disk.Top.Volume };
            await FailoverOf(node).RunAsync(() => node.AskAsync(rename));
        }
        await original.TryDefineAsync(copy.Uuid);
    }

    FailoverWait FailoverOf(NodeClient node) => new([node], context.Progress, context.Stop) { WaitsInAnyPool = true };

    bool IsStaged(PlacedDisk disk) => disk.Name.EndsWith(Staging.AliasOf("", Key), StringComparison.Ordinal);

    /// <summary>The refusal of a restore advises options that a clone does not have.</summary>
    async Task RequireVacancyAsync(NodeClient node, DomainXml definition)
    {
        try
        {
            await node.StepAsync(new DefinitionStep.CheckVacancy(name, $"{definition.Root}"));
        }
        catch (Refusal taken) when (taken.Reason == UniqueNames.InUse)
        {
            throw Refusal.Conflict($"libvirt on '{original.Own.Host}' already has a guest named '{name}'. Choose another name, or remove "
                + $"that guest there with {Advice.Undefine(name)}.");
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

    async Task CopyAsync(CloneSource source, PoolDisks pool, (double Start, double Width) share)
    {
        var taken = pool.All.Select(disk => disk.Top.Alias).ToHashSet();
        var width = share.Width / source.Drives.Count;
        foreach (var (done, (target, disk, volume)) in source.Drives.Index())
        {
            var template = disk.Summary.Snapshots.Prepend(disk.Top).Last().Parent;
            var wanted = new CreateVolumeRequest(
                Staging.NewUuid(), null, 0, volume.Format, Staging.AliasOf(target, Key), Request: context.NewId(),
                Parent: template, Source: volume.Volume, Unique: true, Flat: volume.Flat == true);
            context.Progress.Step = (share.Start + done * width, width);
            await using var node = context.Connect(disk.Domain.Url);
            var copy = await FailoverOf(node).RunAsync(wanted.Request, id =>
            {
                context.OnStep(id!);
                return node.AskAsync(wanted with { Request = id }, context.Progress, context.Stop);
            });
            var drive = prepared!.Disks.First(one => one.Target == target);
            RegisteredSource.Redirect(drive.Element.Element("source")!, copy.Image, CopiedDefinition.DiskName(name, target, taken));
        }
    }
}
