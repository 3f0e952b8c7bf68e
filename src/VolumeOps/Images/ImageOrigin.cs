namespace OvirtSpm.VolumeOps.Images;

/// <summary>Copies a volume of another domain into these extents, and verifies the copy.</summary>
delegate Task FillArrival(IReadOnlyList<SegmentReply> segments, CancellationToken stop);

/// <summary>The source of a new volume's initial contents.</summary>
abstract record ImageOrigin
{
    /// <summary>Zeros, or a new empty image.</summary>
    public sealed record Nothing : ImageOrigin;

    /// <summary>An overlay on a parent volume: the new top after a snapshot, or a disk created from a template.</summary>
    /// <param name="IsKept">The caller has already locked the parent, to which a guest may still be writing.</param>
    public sealed record On(VolumeInfo Parent, bool IsKept = false) : ImageOrigin
    {
        /// <summary>A chain on the same template, whose changes to it the new volume gets.</summary>
        public CopyOf? Changes { get; init; }
    }

    /// <summary>A flattened copy of a chain.</summary>
    public sealed record CopyOf(IReadOnlyList<VolumeInfo> Chain) : ImageOrigin;

    /// <summary>The contents of an image file outside the pool.</summary>
    public sealed record FileOf(ImageSource Source) : ImageOrigin;

    /// <summary>Data that a client uploads in pieces.</summary>
    public sealed record Sent(Upload Upload) : ImageOrigin;

    /// <summary>A verbatim copy of another domain's volume, with the same UUID. It is unusable until the move is settled.</summary>
    public sealed record Arrival(Guid From, MovedVolume Volume, FillArrival Fill) : ImageOrigin;

    /// <summary>Resolves the request's parent or source volume.</summary>
    /// <returns>The origin, and the request with the size and image that follow from it.</returns>
    public static (ImageOrigin Origin, CreateVolumeRequest Request) Of(CreateVolumeRequest request, ImageWork work, bool isKept = false)
    {
        if (request is { Parent: { } template, Source: { } copied })
        {
            var changes = Copy(copied, work);
            if (changes.Chain is not [var top, .., { Slot.Role: VolumeRole.Shared } bottom] || bottom.Uuid != work.Find(template).Uuid)
            {
                throw Refusal.Invalid("a volume can have a parent or be a copy, but not both, unless the parent is its source's template.");
            }
            var (overlay, sized) = Of(request with { Source = null, VirtualSizeBytes = Sized(request.VirtualSizeBytes, top) }, work);
            return ((On)overlay with { Changes = changes }, sized);
        }
        if (request.Parent is { } below)
        {
            var chain = Readable(work.Find(below), "cannot be a parent", work, isKept);
            var parent = chain[0];
            ImageWork.RefuseLongest(chain, "cannot be a parent");
            if (request.Format != "cow")
            {
                throw Refusal.Invalid("a volume with a parent must have the format 'cow': raw cannot store only the differences.");
            }
            var image = parent.Slot!.Image.ToString();
            if (parent.Slot.Role != VolumeRole.Shared && request.Image is not null && request.Image != image)
            {
                throw Refusal.Invalid(
                    $"a snapshot belongs to the image of its parent, {image}; only a volume created from a template gets its own image.");
            }
            var size = Sized(request.VirtualSizeBytes, parent);
            return (new On(parent, isKept), request with { VirtualSizeBytes = size, Image = parent.Slot.Role == VolumeRole.Shared ? request.Image : image });
        }
        if (request.Source is { } source)
        {
            var copy = Copy(source, work);
            return (copy, request with { VirtualSizeBytes = Sized(request.VirtualSizeBytes, copy.Chain[0]) });
        }
        return (new Nothing(), request);
    }

    /// <summary>Resolves a volume as the source of a copy, and checks that its whole chain is usable.</summary>
    public static CopyOf Copy(string reference, ImageWork work) => new(Readable(work.Find(reference), "cannot be copied", work));

    static IReadOnlyList<VolumeInfo> Readable(VolumeInfo volume, string otherwise, ImageWork work, bool isKept = false)
    {
        var chain = work.Chain(ImageWork.Alone(Usable(volume, otherwise, isKept), otherwise));
        foreach (var layer in chain)
        {
            Usable(GuestVolumeRules.Disk(layer), $"is a backing volume of {volume.Name} and cannot be read", isKept);
        }
        return chain;
    }

    /// <summary>Also accepts the copied snapshots of a live move, which are marked as spare until their top volume exists.</summary>
    static VolumeInfo Usable(VolumeInfo volume, string otherwise, bool isKept) =>
        isKept && volume is { IsUsable: true, Mark.Kind: LiveKind.Spare } ? volume : ImageWork.Usable(volume, otherwise);

    /// <summary>Validates an import or upload request, and defaults its size to that of the source.</summary>
    public static CreateVolumeRequest Filled(CreateVolumeRequest request, ImageOrigin outside) => request is not { Parent: null, Source: null }
        ? throw Refusal.Invalid("a volume can be imported or uploaded, or be based on another volume, but not both.")
        : outside switch
        {
            FileOf { Source: var file } => request with { VirtualSizeBytes = Sized(request.VirtualSizeBytes, file.VirtualSizeBytes, file.Name) },
            Sent { Upload: var upload } => request with { VirtualSizeBytes = Sized(request.VirtualSizeBytes, upload.SizeBytes, "the upload") },
            _ => throw new InvalidOperationException("nothing else comes from outside"),
        };

    static long Sized(long asked, VolumeInfo origin) => Sized(asked, origin.Slot!.CapacityBytes, origin.Name);

    static long Sized(long asked, long has, string name) =>
        asked == 0 || asked >= has
            ? Math.Max(asked, has)
            : throw Refusal.Invalid(
                $"{SizeText.Format(asked)} is smaller than the {SizeText.Format(has)} of {name}: the end of its disk would be lost. " +
                "Specify a larger size, or omit the size.");

    /// <summary>Keeps the origin's volumes from changing until the result is disposed.</summary>
    public async Task<IAsyncDisposable> KeepAsync(ImageWork work)
    {
        if (this is On { Changes: { } changes })
        {
            return await changes.KeepAsync(work);
        }
        var (locked, writable) = this switch
        {
            On { IsKept: true } => (work.Locks.Share([]), []),
            // A volume with children is read-only. One without may be active for writing, so it must also be held.
            On { Parent: var parent } when parent.Slot!.Role == VolumeRole.Shared => (work.Locks.Share([parent.Uuid]), []),
            On { Parent: var parent } => (work.Locks.Take([parent.Uuid]), work.ChildrenOf(parent).Count == 0 ? [parent] : Array.Empty<VolumeInfo>()),
            CopyOf { Chain: var chain } => (
                work.Locks.Share(chain.Select(volume => volume.Uuid)),
                chain[0].Slot!.Role == VolumeRole.Shared || work.ChildrenOf(chain[0]).Count > 0 ? [] : [chain[0]]),
            _ => (work.Locks.Share([]), []),
        };
        try
        {
            await work.RefuseTruncatedAsync((this as CopyOf)?.Chain ?? []);
            return new Kept(locked, writable.Length > 0 ? await work.HoldAsync(writable) : null);
        }
        catch
        {
            locked.Dispose();
            throw;
        }
    }

    /// <summary>Revalidates the origin under the locks, because it may have been merged or deleted since the lookup.</summary>
    public void Recheck(ImageWork work)
    {
        IReadOnlyList<VolumeInfo> chain = this switch
        {
            On { Changes.Chain: var changed } => changed,
            On { Parent: var parent } => [parent],
            CopyOf { Chain: var copied } => copied,
            _ => [],
        };
        foreach (var (layer, below) in chain.Zip(chain.Skip(1).Select(lower => (Guid?)lower.Uuid).Append(null)))
        {
            var now = Usable(work.Find(layer.Name), "cannot be used as a parent or copied", this is On { IsKept: true });
            if (layer == chain[0])
            {
                // G1: the volume may still change while a live snapshot or merge is running on one of its children.
                work.ChildrenOf(now).Where(child => child.Mark?.Kind is LiveKind.Overlay or LiveKind.Commit).ToList()
                    .ForEach(child => LiveMarks.Unmarked(child, $"is an overlay of {now.Name}"));
            }
            if (below is not null && now.Parent != below)
            {
                throw Refusal.Conflict($"the chain of volume {chain[0].Name} changed in the meantime; try again.");
            }
        }
    }

    sealed class Kept(IDisposable locked, IAsyncDisposable? hold) : IAsyncDisposable
    {
        public async ValueTask DisposeAsync()
        {
            using (locked)
            {
                await (hold?.DisposeAsync() ?? ValueTask.CompletedTask);
            }
        }
    }
}
