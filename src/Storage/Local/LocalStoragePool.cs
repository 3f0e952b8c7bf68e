using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Journal;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Leases;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Storage.Local;

/// <summary>The host services that a local domain needs.</summary>
/// <param name="Host">The host's name, for display.</param>
/// <param name="Imager">Creates the image tool for imports and exports.</param>
sealed record LocalPorts(
    string Host, ITemplateSources Templates, IDiskFiles Files, Func<DiskSpace, IVolumeImager> Imager, IChoice Choice, TimeProvider Clock)
{
    /// <summary>Receives warnings for the user.</summary>
    public Action<string> Note { get; init; } = _ => { };
}

/// <summary>Handles the requests for a local domain in the process that owns it.</summary>
/// <remarks>No lease or journal is needed, because there is one owner and each change is atomic in the store.</remarks>
sealed class LocalStoragePool : IWorkingPool
{
    readonly ILocalStore store;
    readonly LocalPorts ports;
    readonly VolumeLocks locks = new();
    readonly LocalSpace space;
    readonly LocalContents contents;
    readonly LocalCreation creation;
    readonly TemplateRegistry shelf;
    readonly RequestHandlers handlers;
    readonly LocalAdmission admission;

    public LocalStoragePool(ILocalStore store, LocalPorts ports)
    {
        (this.store, this.ports) = (store, ports);
        space = new LocalSpace(store);
        contents = new LocalContents(store, ports);
        shelf = new TemplateRegistry(store, ports.Templates, space, ports.Clock);
        creation = new LocalCreation(store, space, contents, shelf, locks, ports.Clock, FindNewestAsync, ports.Note);
        handlers = LocalReader.HandlersOf(store, ports.Host, ports.Templates)
            .On((GarbageRequest asked) => CollectAsync(asked.Collect))
            .On((CreateVolumeRequest asked, IProgress<double>? progress, CancellationToken stop) => CreateAsync(asked, null, progress, stop))
            .On<ExtendVolumeRequest, ExtendVolumeReply>(ExtendAsync)
            .On<DeleteVolumeRequest, DeleteVolumeReply>(DeleteAsync)
            .On<VolumeChange, VolumeReply>(ChangeAsync)
            .On((VolumeChange.Collapse asked, IProgress<double>? progress, CancellationToken stop) => UnlinkAsync(asked, progress ?? new Progress<double>(), stop))
            .On<SpaceRequest, SpaceReply>(SetSpaceAsync)
            .On((MeasureVolumeRequest asked, IProgress<double>? _, CancellationToken stop) => MeasureAsync(asked.Volume, stop))
            .On(async (AddTemplateRequest asked) => Introduce(await shelf.AddAsync(asked, RefuseOverfull), await store.ListAsync()))
            .On(async (FetchTemplateRequest asked, IProgress<double>? progress, CancellationToken stop) =>
                Describe(await shelf.FetchAsync(Template(await FindNewestAsync(asked.Volume)), progress ?? new Progress<double>(), stop)))
            .On<ForgetTemplateRequest, DeleteVolumeReply>(ForgetAsync);
        admission = new LocalAdmission(store, ports, handlers);
    }

    public Task<PoolSpace> SpaceAsync() => space.NowAsync();

    public Task<TReply> AskAsync<TReply>(
        IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default) =>
        admission.RunAsync(request, admitted => handlers.AnswerAsync(admitted, progress, stop));

    /// <exception cref="Refusal">The reference is unknown or ambiguous.</exception>
    public async Task<StoredVolume> FindAsync(string reference) => LocalDescription.Find(reference, await store.ListAsync(), store.Uuid);

    async Task<StoredVolume> FindNewestAsync(string reference) =>
        LocalDescription.FindNewest(reference, await store.ListAsync(), store.Uuid);

    /// <summary>
    /// Makes a volume accessible to programs on this host. A lost volume, or an inactive one with <c>--reset</c>, is first recreated from
    /// its template.
    /// </summary>
    public async Task<(StoredVolume Volume, string Path)> AttachAsync(string reference, bool readOnly, CancellationToken stop = default)
    {
        var volume = await FindAsync(reference);
        if (volume.Notes.IsTemplate)
        {
            throw PartRules.RefuseTemplate(LocalDescription.InfoOf(volume, store.Uuid), "activated", isLocal: true);
        }
        using var locked = locks.Take([volume.Uuid]);
        volume = await RequireAsync(volume.Uuid);
        if (volume.Problem is { } problem)
        {
            throw Refusal.Conflict($"volume {LocalDescription.Called(volume.Notes)} cannot be used: {problem}.");
        }
        if (volume.Use != VolumeUse.None && (volume.Use == VolumeUse.Read) != readOnly)
        {
            throw Refusal.Conflict($"volume {volume.Name} is active here {(readOnly ? "for writing" : "read-only")}; deactivate it first.");
        }
        if (!volume.IsThere || (volume.Notes.Resets && volume.Use == VolumeUse.None))
        {
            volume = await creation.ResetAsync(volume, stop);
        }
        return (volume, await store.AttachAsync(volume, readOnly));
    }

    /// <param name="force">Skip the check for programs that have the volume open.</param>
    public async Task<VolumeReply> DetachAsync(string reference, bool force)
    {
        var volume = await FindAsync(reference);
        using var locked = locks.Take([volume.Uuid]);
        if (!force && await store.FindUserAsync(volume) is { } user)
        {
            throw Refusal.Conflict($"volume {LocalDescription.Called(volume.Notes)} is in use by {user}. Stop that first.");
        }
        await store.DetachAsync(volume);
        return Describe(await RequireAsync(volume.Uuid));
    }

    public TaskReply? Recall(RequestId id) => admission.Recall(id);

    public Task<VolumeReply> ImportVolumeAsync(CreateVolumeRequest request, ImageSource file, IProgress<double> progress, CancellationToken stop) =>
        admission.RunAsync(request, _ => CreateAsync(request, new ImageOrigin.FileOf(file), progress, stop));

    public Task<VolumeReply> UploadVolumeAsync(CreateVolumeRequest request, Upload upload, IProgress<double> progress, CancellationToken stop) =>
        admission.RunAsync(request, _ => CreateAsync(request, new ImageOrigin.Sent(upload), progress, stop));

    public async Task ExportVolumeAsync(string reference, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop) =>
        await contents.ExportAsync(await DiskAsync(reference, "exported"), path, format, progress, stop);

    /// <summary>Writes the differences from an earlier snapshot of the disk as a qcow2 image.</summary>
    public async Task ExportSinceAsync(string reference, string since, Stream file, IProgress<double> progress, CancellationToken stop)
    {
        var volume = await DiskAsync(reference, "exported");
        var (former, kept) = await FormerAsync(volume, since);
        using (kept)
        {
            await contents.ExportAsync(volume, former, file, progress, stop);
        }
    }

    public async Task<VolumeReply> DownloadVolumeAsync(string reference, Download download, CancellationToken stop)
    {
        var volume = await DiskAsync(reference, "downloaded");
        var (former, kept) = download.Since is { } since ? await FormerAsync(volume, since) : (null, null);
        using (kept)
        {
            await contents.DownloadAsync(volume, former, download, stop);
        }
        return Describe(volume);
    }

    public bool Has(DepartureRequest request) => throw NotMoved;

    public Task<VolumeReply> LeaveVolumeAsync(DepartureRequest request, string id, Departure departure, CancellationToken stop) => throw NotMoved;

    public Task<VolumeReply> ReceiveVolumeAsync(IMoveSource source, string reference, string id, IProgress<double> progress, CancellationToken stop) => throw NotMoved;

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    static Refusal NotMoved => Refusal.Unsupported(LocalDomain.NotMoved);

    async Task<VolumeReply> CreateAsync(CreateVolumeRequest request, ImageOrigin? outside, IProgress<double>? progress, CancellationToken stop)
    {
        var made = await creation.CreateAsync(request, outside, RefuseOverfull, progress ?? new Progress<double>(), stop);
        return Introduce(made, await store.ListAsync());
    }

    async Task<ExtendVolumeReply> ExtendAsync(ExtendVolumeRequest request)
    {
        var volume = await FindAsync(request.Volume);
        if (request.SizeBytes > volume.Notes.SizeBytes)
        {
            volume = await ResizeAsync(volume, request.SizeBytes);
        }
        return new ExtendVolumeReply(volume.Name, volume.AllocatedBytes, volume.Notes.SizeBytes, Epoch: 0, Seqno: 0, Segments: []);
    }

    async Task<VolumeReply> ChangeAsync(VolumeChange change)
    {
        var volume = await FindAsync(change.Volume);
        if (change.ExpectedGeneration is not null)
        {
            throw Refusal.Unsupported("volumes on local storage have no generation: omit --generation.");
        }
        switch (change)
        {
            case VolumeChange.Resize to:
                return Describe(await ResizeAsync(volume, to.VirtualSizeBytes));
            case VolumeChange.Rename to:
                using (locks.Take([volume.Uuid]))
                {
                    var notes = (await RequireAsync(volume.Uuid)).Notes;
                    var description = notes.Description is { } text ? DiskAlias.Rename(text, to.Alias) : null;
                    var named = notes with { Alias = to.Alias, Description = description };
                    RefuseOverfull(named);
                    await store.NoteAsync(named);
                }
                return Introduce(await RequireAsync(volume.Uuid), await store.ListAsync());
            case VolumeChange.Set to:
                return Describe(await SetAsync(volume, to));
            case VolumeChange.Protect to:
                return Describe(await SetAsync(volume, new VolumeChange.Set(), to.On));
            case VolumeChange.MakeTemplate:
                return Describe(await creation.MakeTemplateAsync(volume));
            case VolumeChange.CreateSnapshot or VolumeChange.Revert or VolumeChange.DeleteSnapshot or VolumeChange.Pull:
                throw Refusal.Unsupported(LocalDomain.NoChains);
            default:
                throw Refusal.Unsupported("volumes on local storage are not part of a chain, so there is nothing to "
                    + $"{change.OperationName()}: each uses space only for its own data, and releases it when deleted.");
        }
    }

    /// <summary>
    /// Collapses a linked volume by making it independent of its template. Other local volumes have no chain to collapse.
    /// </summary>
    async Task<VolumeReply> UnlinkAsync(VolumeChange.Collapse asked, IProgress<double> progress, CancellationToken stop)
    {
        var volume = await FindAsync(asked.Volume);
        using var locked = locks.Take([volume.Uuid]);
        volume = await RequireAsync(volume.Uuid);
        if (!volume.Notes.IsLinked)
        {
            return await ChangeAsync(asked);
        }
        await RefuseUsedAsync(volume);
        await space.CopyAboveReserveAsync(cancel => store.UnlinkAsync(volume, progress, cancel), ports.Clock, stop);
        return Describe(await RequireAsync(volume.Uuid));
    }

    async Task<StoredVolume> SetAsync(StoredVolume volume, VolumeChange.Set to, bool? protects = null)
    {
        if (to.Legality is not null || to.NextGeneration)
        {
            throw Refusal.Unsupported("legality and generation apply only to domains that oVirt can use. "
                + "In this domain you can set the description, and whether a volume is reset on each activation (--reset).");
        }
        using var locked = locks.Take([volume.Uuid]);
        var notes = (await RequireAsync(volume.Uuid)).Notes;
        if (to.Resets == true && notes.Origin == Guid.Empty)
        {
            throw Refusal.Conflict(
                $"volume {LocalDescription.Called(notes)} was not created from a template, so it cannot be reset to one.");
        }
        protects ??= ProtectionLabel.IsIn(notes.Description);
        if (to.Description is { } text)
        {
            var labeled = LocalDescription.SlotOf(notes, store.Uuid).WithDescription(text);
            notes = notes with { Description = labeled.Description, Alias = DiskAlias.Of(text) ?? notes.Alias };
        }
        notes = LocalProtection.Set(notes with { Resets = to.Resets ?? notes.Resets }, protects.Value);
        ImageWork.RefuseOverfull(
            notes.Name, LocalDescription.SlotOf(notes, store.Uuid), "cannot have this alias or description", same => same);
        await store.NoteAsync(notes);
        return await RequireAsync(volume.Uuid);
    }

    async Task<StoredVolume> ResizeAsync(StoredVolume volume, long sizeBytes)
    {
        using var locked = locks.Take([volume.Uuid]);
        volume = await RequireAsync(volume.Uuid);
        var size = store.RoundSize(LocalDescription.RoundSize(LocalCreation.Checked(sizeBytes)));
        if (size < volume.Notes.SizeBytes && volume.Notes.Content == VolumeContent.Disk)
        {
            throw Refusal.Invalid($"{SizeText.Format(sizeBytes)} is less than the {SizeText.Format(volume.Notes.SizeBytes)} of volume "
                + $"{LocalDescription.Called(volume.Notes)}: the disk would be truncated.");
        }
        if (size != volume.Notes.SizeBytes)
        {
            var more = size - volume.Notes.SizeBytes;
            using var promised = await space.PromiseAsync(
                volume.Notes.IsWhole ? more : 0, more, $"volume {LocalDescription.Called(volume.Notes)} was not resized");
            await store.ResizeAsync(volume, size);
        }
        return await RequireAsync(volume.Uuid);
    }

    async Task<DeleteVolumeReply> DeleteAsync(DeleteVolumeRequest asked)
    {
        if (asked.Wipe)
        {
            throw Refusal.Unsupported("--wipe is not supported in this domain: volumes share blocks, and overwrites go to new blocks. "
                + "Encrypt disks whose content must be unrecoverable after deletion.");
        }
        return await RemoveAsync(await FindAsync(asked.Volume));
    }

    async Task<DeleteVolumeReply> ForgetAsync(ForgetTemplateRequest asked) => await RemoveAsync(Template(await FindAsync(asked.Template)));

    async Task<DeleteVolumeReply> RemoveAsync(StoredVolume volume)
    {
        using var locked = locks.Take([volume.Uuid]);
        volume = await store.FindAsync(volume.Uuid) ?? throw Refusal.NotFound($"volume {volume.Name} was deleted meanwhile.");
        DiskProtection.Check(LocalDescription.InfoOf(volume, store.Uuid), "cannot be deleted");
        await RefuseUsedAsync(volume);
        if ((await store.ListAsync()).Where(other => other.Notes.IsLinked && other.Notes.Origin == volume.Uuid).Select(other => LocalDescription.Called(other.Notes)).ToList() is { Count: > 0 } linked)
        {
            throw Refusal.Conflict($"{LocalDescription.Called(volume.Notes)} is still read by "
                + $"{string.Join(", ", linked.Take(10))}{(linked.Count > 10 ? " …" : "")}, created with --now. "
                + "'spm volume collapse' makes a volume independent of its template.");
        }
        await store.RemoveAsync(volume);
        return new DeleteVolumeReply(volume.Name, volume.OwnBytes ?? 0, 0, Alias: volume.Notes.Alias);
    }

    async Task RefuseUsedAsync(StoredVolume volume)
    {
        if (volume.Use != VolumeUse.None)
        {
            throw Refusal.Conflict($"volume {LocalDescription.Called(volume.Notes)} is active on this host; deactivate it first.");
        }
        if (await store.FindUserAsync(volume) is { } user)
        {
            throw Refusal.Conflict($"volume {LocalDescription.Called(volume.Notes)} is in use by {user}. Stop that first.");
        }
    }

    async Task<SpaceReply> SetSpaceAsync(SpaceRequest request)
    {
        SpaceDescription.Check(request);
        DomainRules.RefuseOnLocalStorage(request);
        await store.SetAsync(store.Settings with { Space = SpaceDescription.Changed(store.Settings.Space, request) });
        return SpaceDescription.Describe(await SpaceAsync());
    }

    async Task<GarbageReply> CollectAsync(bool remove) => new(await store.CollectAsync(remove));

    async Task<MeasureReply> MeasureAsync(string reference, CancellationToken stop) => await contents.MeasureAsync(await DiskAsync(reference, "measured"), stop);

    async Task<StoredVolume> DiskAsync(string reference, string done) => await FindAsync(reference) switch
    {
        { IsThere: false } volume => throw Refusal.Conflict(
            $"{LocalDescription.Called(volume.Notes)} cannot be {done}: it is not on this host. "
            + (volume.Notes.IsTemplate ? "Fetch it with 'spm template fetch'."
                : "'spm volume activate' recreates it from its template, if it has one. To restore a backup of it, use --in-place.")),
        { Notes.Content: VolumeContent.Tree } volume => throw Refusal.Unsupported($"{LocalDescription.Called(volume.Notes)} cannot be "
            + $"{done}: it is a directory tree, not a disk. 'spm volume activate --print path' prints its location; archive it with tar."),
        var volume => volume,
    };

    /// <summary>Finds and locks the base of an incremental export. If it changed meanwhile, the export would be incomplete.</summary>
    async Task<(StoredVolume Former, IDisposable Kept)> FormerAsync(StoredVolume volume, string reference)
    {
        var former = await DiskAsync(reference, "compared");
        if (former.Uuid == volume.Uuid)
        {
            throw Refusal.Invalid($"{LocalDescription.Called(volume.Notes)} cannot be compared with itself. --since names an earlier "
                + $"state: its template, or a volume created from it ('spm volume create --parent {volume.Name}').");
        }
        var kept = locks.Share([former.Uuid]);
        try
        {
            former = await RequireAsync(former.Uuid);
            var writer = former.Use switch { VolumeUse.Write => "active for writing", VolumeUse.None when await store.FindUserAsync(former) is { } user => $"in use by {user}", _ => null };
            return writer is null ? (former, kept)
                : throw Refusal.Conflict($"{LocalDescription.Called(former.Notes)} is {writer}, so it is not a stable earlier state. "
                    + "Deactivate it, or create a volume from it and specify that one: "
                    + $"'spm volume create --parent {Shell.Word(former.Name)}'.");
        }
        catch
        {
            kept.Dispose();
            throw;
        }
    }

    static StoredVolume Template(StoredVolume volume) => volume.Notes.IsTemplate ? volume
        : throw Refusal.Conflict($"{LocalDescription.Called(volume.Notes)} is not a template. 'spm volume delete' removes a volume.");

    async Task<StoredVolume> RequireAsync(Guid volume) => await store.FindAsync(volume) ?? throw Refusal.NotFound($"volume {volume} was deleted meanwhile.");

    void RefuseOverfull(VolumeNotes notes)
    {
        var slot = LocalDescription.SlotOf(notes, store.Uuid);
        if (notes.Alias is { } alias)
        {
            TextRules.CheckAlias(alias, slot);
        }
        ImageWork.RefuseOverfull(notes.Name, slot, "cannot have this alias or description", same => same);
    }

    VolumeReply Describe(StoredVolume volume) => LocalDescription.Describe(volume, store.Uuid, ports.Host, ports.Templates.Shown);

    /// <summary>Describes a newly created or renamed volume, listing any others with the same alias.</summary>
    VolumeReply Introduce(StoredVolume volume, IReadOnlyList<StoredVolume> all)
    {
        var namesakes = volume.Notes.Alias is { } alias ? all.Where(other => other.Notes.Alias == alias && other.Uuid != volume.Uuid).Select(other => other.Name).ToList() : [];
        return Describe(volume) with { Namesakes = namesakes.Count == 0 ? null : namesakes };
    }
}
