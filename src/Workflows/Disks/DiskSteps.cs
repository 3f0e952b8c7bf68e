using OvirtSpm.Formats.Journal;
using OvirtSpm.VolumeOps.Live;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Disks;

/// <summary>Starts the disk operations that are a single request, either to the node of the disk's guest or to the SPM.</summary>
/// <remarks>The result is that node's own task, so it survives whatever that task survives.</remarks>
sealed class DiskSteps(WorkflowContext context, IStoragePool pool)
{
    public static string NewId() => new RequestIds(0, Guid.NewGuid()).Next();

    public static void CheckQuiesce(string quiesce)
    {
        if (quiesce is not ("off" or "try" or "must"))
        {
            throw Refusal.Invalid($"'quiesce' is '{quiesce}', but must be off, try or must.");
        }
    }

    public Task<TaskReply> BeginAsync(DiskRequest request) => (request with { Request = request.Request ?? NewId() }) switch
    {
        CreateDiskRequest { SizeBytes: 0, Template: null } or ResizeDiskRequest { SizeBytes: 0 } =>
            throw Refusal.Invalid("the size ('sizeBytes') is missing or zero."),
        CreateDiskRequest asked => CreateAsync(asked),
        ResizeDiskRequest asked => ResizeAsync(asked),
        SnapshotDiskRequest asked => SnapshotAsync(asked with { Name = SnapshotList.Checked(asked.Name, "snapshot") }),
        DeleteSnapshotRequest asked => DeleteSnapshotAsync(asked),
        RevertDiskRequest asked => AskSpmAsync(
            new VolumeChange.Revert(asked.Snapshot, asked.DropInternalSnapshots) { Volume = asked.Disk, Request = asked.Request }),
        ProtectDiskRequest asked => ProtectAsync(asked),
        DeleteDiskRequest asked => DeleteAsync(asked),
        _ => throw new InvalidOperationException("the operation has several steps"),
    };

    /// <summary>The request for a new thin disk, after checking its name.</summary>
    public async Task<CreateVolumeRequest> NewDiskAsync(string? name, string id)
    {
        var volume = $"{RequestId.UuidOf(id)}";
        name = await new DiskCatalog(context, pool).CheckNameAsync(name, volume);
        return new(volume, null, 0, "cow", name, Request: id, Unique: true);
    }

    /// <summary>Sends the work to the node of the guest that writes to the disk or, if there is none, the change to the SPM.</summary>
    public Task<TaskReply> ChooseAsync(string disk, string id, GuestWork live, Func<VolumeChange> stopped) => RunningGuest.ChooseAsync(
        context, (pool as NodeClient)?.Address, live with { Id = RequestId.UuidOf(id), Disks = live.Disks ?? [disk] },
        live: running => Task.FromResult(running.Reply),
        stopped: isActive => AskSpmAsync(stopped() with { Volume = disk, Request = id }, waits: isActive));

    static TaskReply Done(string? id, string kind, object result) => new(
        id!, kind, (result as VolumeReply)?.Volume ?? ((DeleteVolumeReply)result).Volume, "done", Progress: 1, CanCancel: false,
        Result: result as VolumeReply, Deleted: result as DeleteVolumeReply);

    async Task<TaskReply> AskSpmAsync(ITaskRequest request, bool waits = false)
    {
        if (pool is NodeClient node && request.IsLong && !waits)
        {
            return await node.BeginAsync(request);
        }
        return Done(request.Request, request.Kind, await request.AskAsync(pool, context.Progress));
    }

    async Task<bool> IsLocalAsync() => LocalDomain.Is((await pool.AskAsync(new GetDomainRequest())).Kind);

    async Task<TaskReply> CreateAsync(CreateDiskRequest asked)
    {
        var request = await NewDiskAsync(asked.Name, asked.Request!);
        // Any other parent would become read-only. On local storage, a name may stand for several versions of a template.
        if (asked.Template is { } name && !await IsLocalAsync()
            && (await DiskCatalog.FindAsync(pool, name)).Role != "template")
        {
            throw Refusal.Conflict($"'{name}' is not a template. To copy that disk, run "
                + $"'spm disk clone {Shell.Names(name, request.Alias)}'.");
        }
        return await AskSpmAsync(request with
        {
            VirtualSizeBytes = asked.SizeBytes, Format = asked.Format is null or "qcow2" ? "cow" : asked.Format, Parent = asked.Template,
        });
    }

    Task<TaskReply> SnapshotAsync(SnapshotDiskRequest asked)
    {
        CheckQuiesce(asked.Quiesce);
        var live = new GuestWork.Snapshot(asked.Name, asked.Quiesce) { Disks = [asked.Disk, .. asked.With ?? []] };
        return ChooseAsync(asked.Disk, asked.Request!, live, () => new VolumeChange.CreateSnapshot(asked.Name, asked.With));
    }

    async Task<TaskReply> DeleteSnapshotAsync(DeleteSnapshotRequest asked)
    {
        // A clone, compaction or drain must be able to remove its temporary snapshot.
        if (pool is NodeClient node && !asked.Snapshot.StartsWith("spm-", StringComparison.Ordinal))
        {
            await DependentGuests.RefuseSnapshotReadersAsync(context, node.Address, asked);
        }
        var live = new GuestWork.Merge(asked.Snapshot, asked.Pull, asked.BytesPerSecond, null, asked.DropInternalSnapshots);
        var stopped = new VolumeChange.DeleteSnapshot(asked.Snapshot, asked.DropInternalSnapshots);
        return await ChooseAsync(asked.Disk, asked.Request!, live, () => asked.Pull ? throw VolumeMerge.PullNeedsGuest : stopped);
    }

    async Task<TaskReply> ResizeAsync(ResizeDiskRequest asked)
    {
        var top = await DiskCatalog.FindAsync(pool, asked.Disk);
        if (asked.SizeBytes < top.VirtualSizeBytes && top.Format != "tree")
        {
            throw Refusal.Invalid($"disk '{asked.Disk}' has {SizeText.Format(top.VirtualSizeBytes)}, and cannot shrink to "
                + $"{SizeText.Format(asked.SizeBytes)}. Specify a larger size.");
        }
        if (top.Format != "raw" || await IsLocalAsync())
        {
            var live = new GuestWork.Resize(asked.SizeBytes, FromBytes: asked.FromBytes);
            return await ChooseAsync(top.Volume, asked.Request!, live, () => new VolumeChange.Resize(asked.SizeBytes));
        }
        if (DiskSummary.HostsOf((await DeadUsers.RemoveAsync(pool, [top]))[0]) is [var host, ..])
        {
            throw Refusal.Conflict($"disk '{asked.Disk}' is raw, and cannot grow while it is active on {host}. Stop its guest. "
                + "If the disk does not use QEMU's own LUKS encryption (libvirt's <encryption>), which rules out snapshots, you can "
                + $"instead make it thin with 'spm disk snapshot {Shell.Name(asked.Disk)}'.");
        }
        await pool.AskAsync(new ExtendVolumeRequest(asked.SizeBytes, null, null, null, asked.Request) { Volume = top.Volume });
        return Done(asked.Request, "resize", await pool.AskAsync(new GetVolumeRequest(top.Volume)));
    }

    async Task<TaskReply> ProtectAsync(ProtectDiskRequest asked)
    {
        // A protected volume may have become the parent of another since.
        var top = !asked.On && await pool.AskAsync(new GetVolumeRequest(asked.Disk)) is { Protected: true } labeled
            ? labeled : await DiskCatalog.FindAsync(pool, asked.Disk);
        return await AskSpmAsync(new VolumeChange.Protect(asked.On) { Volume = top.Volume, Request = asked.Request });
    }

    async Task<TaskReply> DeleteAsync(DeleteDiskRequest asked)
    {
        VolumeReply top;
        try
        {
            top = await DiskCatalog.FindAsync(pool, asked.Disk);
        }
        catch (Refusal gone) when (gone.Code == RefusalCode.NotFound)
        {
            return await DeletedBeforeAsync(asked) ?? throw Refusal.NotFound(gone.Message);
        }
        return top.Role == "template" && !asked.Wipe && await IsLocalAsync()
            ? Done(asked.Request, "delete", await pool.AskAsync(new ForgetTemplateRequest(top.Volume, asked.Request)))
            : await AskSpmAsync(
                new DeleteVolumeRequest(top.Volume, asked.Request, asked.Wipe, asked.Discard, WithSnapshots: true) { KeepParents = true });
    }

    /// <summary>
    /// R24: spends the id on a volume that does not exist, so that a late duplicate cannot delete a disk that takes the name. If the
    /// id was used before, the SPM answers with that outcome.
    /// </summary>
    Task<TaskReply?> DeletedBeforeAsync(DeleteDiskRequest asked) => Refusal.OrNullAsync(
        () => AskSpmAsync(new DeleteVolumeRequest($"{RequestId.UuidOf(asked.Request!)}", asked.Request), waits: true), Refusal.IsNotFound);
}
