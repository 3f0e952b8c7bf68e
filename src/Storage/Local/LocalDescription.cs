using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Storage.Local;

/// <summary>Volumes of a store as people and programs of every kind of domain know them.</summary>
static class LocalDescription
{
    /// <summary>Of a template that was not fetched, and of a volume that went with its file system.</summary>
    public const string Elsewhere = "elsewhere", Lost = "lost";

    /// <param name="host">The one that has the store.</param>
    /// <param name="shown">An address without its passwords.</param>
    public static VolumeReply Describe(StoredVolume volume, Guid domain, string host, Func<string, string> shown)
    {
        var notes = volume.Notes;
        string[] users = volume.Use switch { VolumeUse.None => [], VolumeUse.Read => [$"{host}, read-only"], _ => [host] };
        return VolumeDescription.Describe(InfoOf(volume, domain), hasChildren: false, notes.SizeBytes == 0 ? volume.AllocatedBytes : notes.SizeBytes, users) with
        {
            Parent = notes.Origin == Guid.Empty ? null : $"{notes.Origin}",
            Format = notes.Content == VolumeContent.Tree ? "tree" : "raw",
            State = volume.Problem is not null ? "damaged" : volume.IsThere ? "ready" : notes.IsTemplate ? Elsewhere : Lost,
            Problems = volume.Problem is { } problem ? [problem] : [],
            OwnBytes = volume.OwnBytes,
            From = notes.From is { } from ? new TemplateOriginReply(shown(from.Uri), from.Format, volume.IsThere) : null,
            Resets = notes.Resets ? true : null,
            Linked = notes.IsLinked ? true : null,
        };
    }

    /// <summary>As <see cref="VolumeReference"/> and moves to other domains know it.</summary>
    public static VolumeInfo InfoOf(StoredVolume volume, Guid domain) => new(
        volume.Name, volume.Uuid, volume.AllocatedBytes, VolumeTags.Finished(volume.Uuid, Guid.Empty, 0), SlotOf(volume.Notes, domain), []);

    public static VolumeSlot SlotOf(VolumeNotes notes, Guid domain) => new()
    {
        CapacityBytes = notes.SizeBytes,
        CreatedUnixSeconds = notes.Created.ToUnixTimeSeconds(),
        Description = notes.Description ?? (notes.Alias is { } alias ? DiskAlias.Describe(alias) : ""),
        Domain = domain,
        Image = notes.Uuid,
        Format = VolumeFormat.Raw,
        Allocation = notes.IsWhole ? VolumeAllocation.Preallocated : VolumeAllocation.Sparse,
        Role = notes.IsTemplate ? VolumeRole.Shared : VolumeRole.Leaf,
    };

    /// <exception cref="Refusal">Unknown or ambiguous.</exception>
    public static StoredVolume Find(string reference, IReadOnlyList<StoredVolume> volumes, Guid domain)
    {
        var found = VolumeLookup.Find(reference, volumes.Select(volume => InfoOf(volume, domain)));
        return volumes.First(volume => volume.Uuid == found.Uuid);
    }

    /// <summary>As <see cref="Find"/>, but of templates with one name it is the newest: that is how an image is updated.</summary>
    public static StoredVolume FindNewest(string reference, IReadOnlyList<StoredVolume> volumes, Guid domain) =>
        volumes.Where(volume => volume.Notes.Alias == reference.Trim()).ToList() is { Count: > 1 } named
        && named.TrueForAll(volume => volume.Notes.IsTemplate)
            ? named.MaxBy(volume => volume.Notes.Created)!
            : Find(reference, volumes, domain);

    /// <summary>Where programs of this host find it while it is attached.</summary>
    public static string PathOf(VolumeReply volume, ILocalStore store) => store.PathOf(new StoredVolume(
        new VolumeNotes(Guid.Parse(volume.Volume), volume.Format == "tree" ? VolumeContent.Tree : VolumeContent.Disk, volume.VirtualSizeBytes) { IsTemplate = volume.Role == "template" }, 0));

    public static string Called(VolumeNotes notes) => notes.Alias is { } alias ? $"'{alias}'" : notes.Name;

    public static long RoundSize(long bytes) => CowSizes.RoundCapacity(bytes);
}
