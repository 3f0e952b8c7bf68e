using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Storage.Local;

/// <summary>Converts a store's volumes to the descriptions that all kinds of domain share.</summary>
static class LocalDescription
{
    /// <summary>The states of an unfetched template and of a volume that was lost with its storage.</summary>
    public const string Elsewhere = "elsewhere", Lost = "lost";

    /// <param name="host">The name of the store's host.</param>
    /// <param name="shown">Removes the passwords from a URL.</param>
    public static VolumeReply Describe(StoredVolume volume, Guid domain, string host, Func<string, string> shown)
    {
        var notes = volume.Notes;
        var use = volume.Use == VolumeUse.Read ? ActiveHost.Read : ActiveHost.Write;
        ActiveHost[] users = volume.Use == VolumeUse.None ? [] : [new(host, null, use)];
        var (info, maximumBytes) = (InfoOf(volume, domain), notes.SizeBytes == 0 ? volume.AllocatedBytes : notes.SizeBytes);
        return VolumeDescription.Describe(info, DiskMap.Of([info]), hasChildren: false, maximumBytes, users) with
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

    /// <summary>Describes the volume in the form that shared code such as <see cref="VolumeReference"/> expects.</summary>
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

    /// <exception cref="Refusal">The reference is unknown or ambiguous.</exception>
    public static StoredVolume Find(string reference, IReadOnlyList<StoredVolume> volumes, Guid domain)
    {
        var found = VolumeLookup.Find(reference, volumes.Select(volume => InfoOf(volume, domain)));
        return volumes.First(volume => volume.Uuid == found.Uuid);
    }

    /// <summary>
    /// Like <see cref="Find"/>, but chooses the newest of several templates with the same alias, which are versions of one image.
    /// </summary>
    public static StoredVolume FindNewest(string reference, IReadOnlyList<StoredVolume> volumes, Guid domain) =>
        volumes.Where(volume => volume.Notes.Alias == reference.Trim()).ToList() is { Count: > 1 } named
        && named.TrueForAll(volume => volume.Notes.IsTemplate)
            ? named.MaxBy(volume => volume.Notes.Created)!
            : Find(reference, volumes, domain);

    /// <summary>The volume's path on this host while it is attached.</summary>
    public static string PathOf(VolumeReply volume, ILocalStore store) => store.PathOf(new StoredVolume(
        new VolumeNotes(Guid.Parse(volume.Volume), volume.Format == "tree" ? VolumeContent.Tree : VolumeContent.Disk, volume.VirtualSizeBytes) { IsTemplate = volume.Role == "template" }, 0));

    public static string Called(VolumeNotes notes) => notes.Alias is { } alias ? $"'{alias}'" : notes.Name;

    public static long RoundSize(long bytes) => CowSizes.RoundCapacity(bytes);
}
