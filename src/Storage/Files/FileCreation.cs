using OvirtSpm.Formats;
using OvirtSpm.Formats.Foreign;

namespace OvirtSpm.Storage.Files;

/// <summary>Creates a volume in the staging directory, and publishes it with one rename (F1).</summary>
/// <remarks>
/// For a new disk, the whole directory is renamed to images/IMAGE. For another volume of an existing image, VOLUME and VOLUME.lease are
/// moved first, and the rename of VOLUME.meta is the commit point. After a crash before the commit point, the next SPM removes the staging
/// directory and the files of the volume that the journal names.
/// </remarks>
sealed class FileCreation(FileTerm term, FileWork work, IVolumeImager imager, IChoice choice, TimeProvider clock)
{
    readonly HashSet<Guid> underWay = [];

    /// <param name="outside">The source of the contents, if they come from outside the pool.</param>
    /// <param name="stop">Cancels and rolls back the creation until the volume is published.</param>
    /// <param name="amend">Adjusts the new volume's metadata before it is written, for example to add a live operation's mark.</param>
    public async Task<VolumeInfo> CreateAsync(
        CreateVolumeRequest request, RequestId? id = null, ImageOrigin? outside = null, IProgress<double>? progress = null, CancellationToken stop = default,
        Func<VolumeSlot, VolumeSlot>? amend = null)
    {
        if (request.Adopt is not null && Guid.TryParse(request.Volume, out var known) && term.Volumes.File(known) is { HasText: true })
        {
            await AdoptedFile.RequireRepetitionAsync(term, request, known);
            return term.Volumes.Find(known)!;
        }
        await using var taken = request.Adopt is null ? null : await AdoptedFile.TakeAsync(term, request);
        request = taken is null ? request : request with { VirtualSizeBytes = taken.DiskBytes };
        (var origin, request) = outside is null ? ImageOrigin.Of(request, work, isKept: amend is not null) : (outside, ImageOrigin.Filled(request, outside));
        var wanted = VolumeSpec.From(request, term.Domain.Uuid, CowSizes.CapacityGranularityBytes, choice) with { Amend = amend };
        if (origin is ImageOrigin.On { Parent: var below })
        {
            wanted = wanted with { Parent = below.Uuid, Sequence = below.Slot!.Sequence + 1 };
        }
        lock (underWay)
        {
            if (!underWay.Add(wanted.Uuid))
            {
                throw Refusal.Conflict($"volume {wanted.Uuid} is being created right now; try again in a moment.");
            }
        }
        try
        {
            return AlreadyThere(wanted, isCopy: outside is null) ?? await CreateAsync(wanted, origin, taken, request.Preallocate, id, progress ?? new Progress<double>(), stop);
        }
        finally
        {
            lock (underWay)
            {
                underWay.Remove(wanted.Uuid);
            }
        }
    }

    public async Task<VolumeInfo> ReceiveAsync(ImageOrigin.Arrival arrival, CancellationToken stop)
    {
        var slot = arrival.Volume.Slot;
        var wanted = new VolumeSpec(arrival.Volume.Uuid, slot.Image, slot.Format, slot.CapacityBytes, null, NoZero: true) { Parent = slot.Parent };
        // The move holds a lock on this UUID, which excludes a concurrent arrival.
        return term.Volumes.File(wanted.Uuid) is null
            ? await CreateAsync(wanted, arrival, null, preallocate: false, null, new Progress<double>(), stop)
            : throw Refusal.Conflict($"volume {wanted.Uuid} already exists in this domain; it was not changed.");
    }

    /// <summary>A moved volume keeps its metadata, but is sparse, and ILLEGAL, oVirt's state for a volume that must not be used.</summary>
    VolumeSlot SlotOf(VolumeSpec wanted, ImageOrigin origin, bool preallocate) =>
        origin is ImageOrigin.Arrival { Volume.Slot: var there, From: var from }
        ? (there with { Domain = term.Domain.Uuid, Legality = VolumeLegality.Illegal, Allocation = VolumeAllocation.Sparse })
            .WithMovedFrom(from)
        : wanted.Slot(term.Domain.Uuid, clock.GetUtcNow()) with
        {
            Allocation = preallocate ? VolumeAllocation.Preallocated : VolumeAllocation.Sparse,
        };

    /// <param name="isCopy">The request determines the initial contents. Otherwise, an existing volume cannot be assumed to match.</param>
    VolumeInfo? AlreadyThere(VolumeSpec wanted, bool isCopy)
    {
        if (term.Volumes.Find(wanted.Uuid) is not { } there)
        {
            return null;
        }
        if (term.Volumes.File(wanted.Uuid) is { HasText: false })
        {
            throw Refusal.Conflict($"cannot create volume {wanted.Uuid}: a file of that name exists without metadata. "
                + "Restore its metadata, delete the file with 'spm volume delete', or choose another uuid.");
        }
        return wanted.Accept(there, isCopy);
    }

    async Task<VolumeInfo> CreateAsync(VolumeSpec wanted, ImageOrigin origin, AdoptedFile? taken, bool preallocate, RequestId? id,
        IProgress<double> progress, CancellationToken stop)
    {
        DomainRules.Admit(work.Rules, wanted, origin);
        await using var kept = await origin.KeepAsync(work);
        origin.Recheck(work);
        wanted = DiskIds.Label(wanted, origin, work);
        if (origin is ImageOrigin.On { Parent: { Slot.Role: VolumeRole.Leaf } parent })
        {
            ImageWork.RefuseOverfull(parent, "cannot become a parent", slot => slot with { Role = VolumeRole.Internal });
        }
        var (rules, what) = (term.SpaceRules, $"volume {wanted.Name} was not created");
        using var promised = work.Promise(SpacePromise.Of(wanted, work), $"{wanted.Called} was not created");
        var bytes = preallocate ? wanted.MaximumBytes(FileSpaceRules.UnitBytes) : await MeasureAsync(origin, wanted.Format, stop);
        await rules.RefuseFullAsync(bytes, what);
        await work.RequireMarginAsync(wanted.IsNewDisk ? bytes : 0, what);
        var operation = await term.BeginAsync(OperationKind.Create, id, wanted.Uuid, toBytes: wanted.CapacityBytes);
        var (outcome, draft) = (OperationOutcome.Undone, term.Draft());
        try
        {
            await term.Share.CreateFolderAsync(draft);
            await CreateFilesAsync(draft, wanted, origin, taken, preallocate, progress, stop);
            stop.ThrowIfCancellationRequested();
            await PublishAsync(draft, wanted, origin, what);
            outcome = OperationOutcome.Done;
            return term.Volumes.Find(wanted.Uuid)!;
        }
        finally
        {
            if (outcome == OperationOutcome.Done || term.Fence.MayWrite())
            {
                work.End(operation, outcome);
            }
            work.Leave(operation);
            await TidyAsync(draft, outcome == OperationOutcome.Done ? null : origin);
        }
    }

    /// <summary>Creates the data, lease and metadata files in the staging directory.</summary>
    async Task CreateFilesAsync(string draft, VolumeSpec wanted, ImageOrigin origin, AdoptedFile? taken, bool preallocate,
        IProgress<double> progress, CancellationToken stop)
    {
        if (VolumeText.TryWrite(SlotOf(wanted, origin, preallocate), out var text) is var error && error != SlotError.None)
        {
            throw Refusal.Invalid($"the metadata of volume {wanted.Name} cannot be written: {Explanation.Of(error, "")}.");
        }
        var (data, lease) = ($"{draft}/{wanted.Name}", $"{draft}/{wanted.Name}{FileCatalogue.LeaseSuffix}");
        if (taken is not null)
        {
            await taken.MoveAsync(data);
        }
        else
        {
            // A preallocated qcow2 image gets a file of its maximum size, and fills it from the start.
            await term.Share.CreateFileAsync(data, wanted.Format == VolumeFormat.Raw
                ? wanted.CapacityBytes : preallocate ? wanted.MaximumBytes(FileSpaceRules.UnitBytes) : 0, preallocate);
            await new FileFilling(work, imager, preallocate).FillAsync(wanted, data, origin, progress, stop);
        }
        await term.Share.WriteAsync(lease, ResourceFormat.FreeLeader(term.Domain.Geometry, term.Domain.Lockspace, wanted.Name, 0));
        await term.Share.ResizeAsync(lease, term.Domain.Geometry.AlignBytes);
        await term.Share.WriteAsync(data + VolumeText.Suffix, text);
    }

    async Task PublishAsync(string draft, VolumeSpec wanted, ImageOrigin origin, string what)
    {
        var (image, parent) = (wanted.Image.ToString(), (origin as ImageOrigin.On)?.Parent);
        if (parent is { Slot.Role: VolumeRole.Leaf })
        {
            // Update the parent before publishing the child, so that oVirt, which reads the metadata files, never sees a leaf with
            // children.
            await work.WriteSlotAsync(parent, below => below with { Role = VolumeRole.Internal });
        }
        var template = term.Volumes.Find(wanted.Parent) is { Slot.Role: VolumeRole.Shared } ? term.Volumes.File(wanted.Parent) : null;
        if (template is not null)
        {
            // QEMU and oVirt look for a backing file in the directory of its child.
            foreach (var suffix in (string[])["", VolumeText.Suffix, FileCatalogue.LeaseSuffix])
            {
                await term.Share.LinkAsync(template.Path + suffix, $"{draft}/{template.Info.Name}{suffix}");
            }
        }
        using var alone = await term.LockFoldersAsync();
        if (await term.Share.StatAsync($"{DomainFiles.Images}/{image}") is null)
        {
            await term.MoveAsync(draft, $"{DomainFiles.Images}/{image}", what);
        }
        else
        {
            await AddAsync(draft, image, wanted.Name, what);
        }
        try
        {
            await work.ReadFolderAsync(image);
        }
        catch (IOException failed)
        {
            // End the term: an SPM that does not know of the child could write to its parent.
            throw term.EndAsUnknown(what, failed);
        }
    }

    /// <summary>
    /// Moves the files into an existing image directory. The metadata file goes last, because its rename creates the volume.
    /// </summary>
    async Task AddAsync(string draft, string image, string name, string what)
    {
        var added = new Stack<string>();
        try
        {
            foreach (var suffix in (string[])["", FileCatalogue.LeaseSuffix, VolumeText.Suffix])
            {
                await term.MoveAsync($"{draft}/{name}{suffix}", FileVolume.PathIn(image, name) + suffix, what);
                added.Push(suffix);
            }
        }
        catch (Refusal) when (term.Fence.MayWrite())
        {
            while (added.TryPop(out var suffix))
            {
                await term.MoveAsync(FileVolume.PathIn(image, name) + suffix, $"{draft}/{name}{suffix}", what);
            }
            throw;
        }
    }

    /// <returns>The number of bytes that will be written; 0 if none or unknown.</returns>
    async Task<long> MeasureAsync(ImageOrigin origin, VolumeFormat format, CancellationToken stop) => origin switch
    {
        ImageOrigin.CopyOf { Chain: var chain } => await imager.Content.MeasureAsync([.. chain.Select(work.Layer)], VolumeFormat.Cow, stop),
        ImageOrigin.FileOf { Source: { Format: DiskFormat.Qcow2 or DiskFormat.Vmdk } file } => await imager.Transfer.MeasureAsync(file, format == VolumeFormat.Raw ? VolumeFormat.Cow : format, stop),
        _ => 0,
    };

    /// <param name="failedOrigin">The origin of a failed creation; null after a successful one.</param>
    async Task TidyAsync(string draft, ImageOrigin? failedOrigin)
    {
        try
        {
            await term.Share.RemoveAsync(draft);
            if (failedOrigin is ImageOrigin.On { Parent: var parent } && term.Fence.MayWrite())
            {
                await new ImageLabels(work).ChildLeftAsync(parent.Uuid);
            }
        }
        catch (Exception later) when (later is IOException or Refusal)
        {
            // The next SPM removes the staging directory. The parent may keep its role until roles are next tidied.
        }
    }
}
