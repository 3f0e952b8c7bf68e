using OvirtSpm.Formats.Domain;

namespace OvirtSpm.Storage.Local;

/// <summary>Creates volumes: empty, from a template or another volume, or from an imported image.</summary>
/// <param name="find">Resolves a volume reference, such as an alias or a UUID.</param>
sealed class LocalCreation(
    ILocalStore store, LocalSpace space, LocalContents contents, TemplateRegistry shelf, VolumeLocks locks, TimeProvider clock,
    Func<string, Task<StoredVolume>> find, Action<string> note)
{
    /// <param name="check">Rejects an alias or description that cannot be stored.</param>
    public async Task<StoredVolume> CreateAsync(CreateVolumeRequest request, ImageOrigin? outside, Action<VolumeNotes> check, IProgress<double> progress, CancellationToken stop)
    {
        if (!Guid.TryParse(request.Volume, out var uuid) || uuid == Guid.Empty)
        {
            throw Refusal.Invalid("'volume' must be a uuid chosen by the caller, so that a repeated request creates only one volume.");
        }
        if (request is { Parent: not null, Source: not null })
        {
            throw Refusal.Invalid("a volume is based on a parent or is a copy, not both.");
        }
        if (request.Replaces is not null && outside is null)
        {
            throw Refusal.Invalid("'replaces' applies only to uploads.");
        }
        if (request.Flat)
        {
            throw Refusal.Unsupported("--flat is only for domains on a LUN or in a directory. Omit it.");
        }
        if (request.Adopt is not null)
        {
            throw Refusal.Unsupported("--adopt is only for file domains on shared storage. Use 'spm volume import' to copy the file.");
        }
        if (request.Format is not ("cow" or "raw" or "tree"))
        {
            throw Refusal.Invalid("the format must be 'cow', 'raw' or 'tree': 'cow' and 'raw' both create a thin disk in this domain.");
        }
        if (request is { Now: true, Parent: null })
        {
            throw Refusal.Invalid("--now requires a template that has not been fetched: specify it with --parent.");
        }
        request = outside is null ? request : ImageOrigin.Filled(request, outside);
        if (request.Replaces is { } replaced)
        {
            return await new LocalReplacement(store, space, contents, locks, clock).RunAsync(
                (await find(replaced)).Uuid, uuid, NotesOf(request, uuid, null).SizeBytes, outside!, check, progress, stop);
        }
        // A copy is a snapshot, too: it shares blocks with its source until either is written.
        var origin = (request.Parent ?? request.Source) is { } reference ? await find(reference) : null;
        using var locked = locks.Take([uuid]);
        using var kept = locks.Share(origin is null ? [] : [origin.Uuid]);
        var there = await store.FindAsync(uuid);
        if (origin is not null)
        {
            origin = request.Now && origin is { Notes.IsTemplate: true, IsThere: false } ? await store.ReachAsync(origin, stop)
                : origin.Notes.IsTemplate ? await shelf.FetchAsync(origin, progress, stop) : await store.FindAsync(origin.Uuid) ?? throw Refusal.NotFound($"volume {origin.Name} was deleted meanwhile.");
        }
        var notes = NotesOf(request, uuid, origin);
        check(notes);
        if (there is not null)
        {
            var isRepeatedRequest = outside is null && there.Notes.SizeBytes == notes.SizeBytes && there.Notes.Origin == notes.Origin
                && there.Notes.Content == notes.Content;
            return isRepeatedRequest ? there
                : throw Refusal.Conflict($"volume {uuid} already exists. Delete it first, or choose another uuid.");
        }
        using var promised = await space.PromiseAsync(
            request.Preallocate ? notes.SizeBytes : 0, notes.SizeBytes, $"volume {LocalDescription.Called(notes)} was not created");
        await using var draft = origin is null ? await store.CreateAsync(notes, progress, stop)
            : !origin.IsThere ? await store.LinkAsync(origin, notes with { IsLinked = true }) : await store.SnapshotAsync(origin, notes);
        if (outside is not null)
        {
            await space.FillAboveReserveAsync(token => contents.FillAsync(draft, notes, outside, progress, token), clock, stop);
        }
        stop.ThrowIfCancellationRequested();
        return await draft.PublishAsync();
    }

    /// <summary>Resets a volume to the newest version of its template, discarding its contents.</summary>
    public async Task<StoredVolume> ResetAsync(StoredVolume volume, CancellationToken stop)
    {
        if (volume.IsThere)
        {
            DiskProtection.Check(LocalDescription.InfoOf(volume, store.Uuid), "cannot be reset to its template");
        }
        var all = await store.ListAsync();
        var first = all.FirstOrDefault(other => other.Uuid == volume.Notes.Origin && other.Notes.IsTemplate);
        // A template is updated by adding a new one with the same alias.
        var versions = all
            .Where(other => other.Notes.IsTemplate && (other == first || (first?.Notes.Alias is { } alias && other.Notes.Alias == alias)))
            .OrderByDescending(other => other.Notes.Created).ToList();
        if (versions is [])
        {
            throw Refusal.Conflict(volume.IsThere
                ? $"volume {LocalDescription.Called(volume.Notes)} is reset to its template on each activation, "
                    + $"but the template was forgotten. Add it again with the same uuid, {volume.Notes.Origin}, or turn --reset off."
                : $"the content of volume {LocalDescription.Called(volume.Notes)} is lost, and there is no template to recreate it from. "
                    + "Remove it with 'spm volume delete'.");
        }
        using var kept = locks.Share(versions.Select(version => version.Uuid));
        StoredVolume template;
        try
        {
            template = await shelf.FetchAsync(versions[0], new Progress<double>(), stop);
        }
        catch (Exception failed) when (failed is Refusal or IOException && versions.Exists(version => version.IsThere))
        {
            // A broken or unreachable update must not keep machines from starting.
            template = versions.First(version => version.IsThere);
            note($"volume {LocalDescription.Called(volume.Notes)} is reset to the older template {template.Name}: {failed.Message}");
        }
        var size = Math.Max(volume.Notes.SizeBytes, template.Notes.SizeBytes);
        await using var draft = await store.SnapshotAsync(template, volume.Notes with { SizeBytes = size, Origin = template.Uuid, IsLinked = false });
        return await draft.PublishAsync();
    }

    /// <summary>Turns a volume into a template.</summary>
    public async Task<StoredVolume> MakeTemplateAsync(StoredVolume volume)
    {
        using var locked = locks.Take([volume.Uuid]);
        volume = await store.FindAsync(volume.Uuid) ?? throw Refusal.NotFound($"volume {volume.Name} was deleted meanwhile.");
        if (volume.Use != VolumeUse.None)
        {
            throw Refusal.Conflict($"volume {LocalDescription.Called(volume.Notes)} is active on this host; deactivate it first.");
        }
        await using var draft = await store.SnapshotAsync(volume, volume.Notes with { IsTemplate = true, Resets = false });
        return await draft.PublishAsync();
    }

    /// <exception cref="Refusal">The size is out of range.</exception>
    public static long Checked(long sizeBytes) => sizeBytes is > 0 and <= DomainLimits.DefaultDiskLimitBytes ? sizeBytes
        : throw Refusal.Invalid(
            $"a virtual size of {sizeBytes} bytes is out of range: use 1 byte to {SizeText.Format(DomainLimits.DefaultDiskLimitBytes)}.");

    VolumeNotes NotesOf(CreateVolumeRequest request, Guid uuid, StoredVolume? origin)
    {
        var content = origin?.Notes.Content ?? (request.Format == "tree" ? VolumeContent.Tree : VolumeContent.Disk);
        var least = origin?.Notes.SizeBytes ?? 0;
        var usesDefaultSize = request.VirtualSizeBytes == 0 && (origin is not null || content == VolumeContent.Tree);
        var size = usesDefaultSize ? least : store.RoundSize(LocalDescription.RoundSize(Checked(request.VirtualSizeBytes)));
        if (size < least)
        {
            throw Refusal.Invalid($"{SizeText.Format(size)} is less than the {SizeText.Format(least)} of "
                + $"{LocalDescription.Called(origin!.Notes)}: the disk would be truncated. Specify a larger size, or omit it.");
        }
        if (request.Preallocate && (origin is not null || content == VolumeContent.Tree))
        {
            throw Refusal.Unsupported("--preallocate is only for new empty disks: a disk created from another shares its blocks.");
        }
        return new VolumeNotes(uuid, content, size) { Alias = request.Alias, Created = clock.GetUtcNow(), Origin = origin?.Uuid ?? Guid.Empty, IsWhole = request.Preallocate };
    }
}
