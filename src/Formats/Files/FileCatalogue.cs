using System.Collections.Immutable;
using OvirtSpm.Formats.Sizes;
using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Formats.Files;

/// <summary>A volume that is a file.</summary>
/// <param name="Folders">The folders below <c>images</c> that have it, its own first. A template is in that of each disk made from it.</param>
/// <param name="HasText">False for a file that lies where volumes do and that nothing is said of.</param>
public sealed record FileVolume(VolumeInfo Info, EquatableList<string> Folders, bool HasText = true)
{
    public Guid Uuid => Info.Uuid;

    /// <summary>Below the domain's directory.</summary>
    public string Path => PathIn(Folders[0], Info.Name);

    public static string PathIn(string folder, string name) => $"{FileCatalogue.Images}/{folder}/{name}";
}

/// <summary>All volumes of a domain on files, from what lies in its folders. Pure.</summary>
/// <remarks>A volume is there when its text is. A file without one is shown, and served to nobody: it may be a disk whose text was lost.</remarks>
public static class FileCatalogue
{
    public const string Images = "images";
    public const string LeaseSuffix = ".lease";

    /// <summary>Not joined with what is below them: <see cref="VolumeCatalogue.WithChains"/> does that.</summary>
    /// <returns>By name, so that two readings of the same folders have the same order.</returns>
    public static ImmutableArray<FileVolume> Read(Guid domain, IEnumerable<ImageFolder> folders)
    {
        var volumes = folders.Where(folder => IsUuid(folder.Name)).SelectMany(Places)
            .GroupBy(place => place.Name)
            .OrderBy(volume => volume.Key, StringComparer.Ordinal)
            .Select(volume => Join(domain, volume.Key, [.. volume])).ToList();
        return volumes.TrueForAll(volume => volume.Info.Slot is not null) ? [.. volumes] : [.. Guarded(volumes).OrderBy(volume => volume.Info.Name, StringComparer.Ordinal)];
    }

    /// <summary>A uuid as oVirt writes it: another spelling of the same one is another file, and somebody else's.</summary>
    public static bool IsUuid(string name) => Guid.TryParseExact(name, "D", out var uuid) && uuid.ToString() == name;

    public static bool IsText(ImageEntry entry) => entry.Kind != EntryKind.Folder && entry.Name.EndsWith(VolumeText.Suffix, StringComparison.Ordinal) && IsUuid(entry.Name[..^VolumeText.Suffix.Length]);

    /// <summary>What one folder has of one volume.</summary>
    private readonly record struct Place(string Name, ImageFolder Folder, ImageEntry? Data, ImageEntry? Text);

    private static IEnumerable<Place> Places(ImageFolder folder)
    {
        var byName = folder.Entries.ToDictionary(entry => entry.Name);
        return folder.Entries.Where(IsText).Select(text => text.Name[..^VolumeText.Suffix.Length])
            .Concat(folder.Entries.Where(entry => IsUuid(entry.Name)).Select(entry => entry.Name)).Distinct()
            .Select(name => new Place(name, folder, byName.GetValueOrDefault(name), byName.GetValueOrDefault(name + VolumeText.Suffix)));
    }

    private static FileVolume Join(Guid domain, string name, ImmutableArray<Place> places)
    {
        var read = places.Select(place => (Place: place, Error: VolumeText.TryParse((place.Text?.Text ?? default).Span, out var slot, out var key), Slot: slot, Key: key)).ToList();
        // Its own folder has the name of its image. A change of a template's text reaches that one first.
        var homes = read.Where(one => one.Slot?.Image.ToString() == one.Place.Folder.Name).ToList();
        var (at, error, text, wrong) = homes.Count > 0 ? homes[0] : read.OrderBy(one => one.Place.Text is null).First();
        var folder = at.Folder.Name;
        var problems = ImmutableArray.CreateBuilder<VolumeProblem>();
        void Add(VolumeProblemKind kind, string what) => problems.Add(new VolumeProblem(kind, what));

        if (at.Text is not { } file)
        {
            Add(VolumeProblemKind.UnreadableSlot,
                $"its metadata file, {folder}/{name}{VolumeText.Suffix}, is missing: restore it from a backup, or delete the volume");
        }
        else if (file.Kind != EntryKind.File || text is null)
        {
            Add(VolumeProblemKind.UnreadableSlot, file.Kind != EntryKind.File ? $"{folder}/{file.Name} is not a regular file"
                : $"its metadata file, {folder}/{file.Name}, is not valid: {Explanation.Of(error, wrong)}");
        }
        else
        {
            if (text.Domain != domain || homes.Count == 0)
            {
                Add(VolumeProblemKind.SlotOfAnother,
                    $"its metadata file, {folder}/{file.Name}, was written for image {text.Image} of domain {text.Domain}");
            }

            if (homes.Count > 1)
            {
                Add(VolumeProblemKind.SharedSlot,
                    $"{homes.Count} disks have a volume with this uuid, in the directories " +
                    $"{string.Join(" and ", homes.Select(home => home.Place.Folder.Name))}. " +
                    "Move one of these directories out of the domain");
            }

            if (text.Legality != VolumeLegality.Legal && VolumeText.MovedFrom(text) is null)
            {
                Add(VolumeProblemKind.Illegal,
                    $"its metadata file marks it {text.Legality}: an operation on its content has not completed");
            }

            if (VolumeText.MovedFrom(text) is { } source)
            {
                Add(VolumeProblemKind.Arriving,
                    $"it is being moved here from domain {source} and becomes usable once it is deleted there; " +
                    "repeat 'spm volume move' to continue");
            }
        }

        if (at.Data is not { Kind: EntryKind.File } data)
        {
            data = null;
            Add(VolumeProblemKind.NoFile,
                $"{FileVolume.PathIn(folder, name)} {(at.Data is null ? "is missing" : "is not a regular file")}");
        }
        else if (text is { Format: VolumeFormat.Raw } && data.SizeBytes < text.CapacityBytes)
        {
            Add(VolumeProblemKind.SizeMismatch,
                $"it is raw with a capacity of {SizeText.Format(text.CapacityBytes)}, but its file has only " +
                $"{SizeText.Format(data.SizeBytes)}: another program truncated it");
        }

        // Volumes of a volume group have a slot; here the text is beside the file, and 0 is none.
        var tags = VolumeTags.Finished(text?.Image ?? Guid.ParseExact(folder, "D"), text?.Parent ?? Guid.Empty, 0) with
        {
            MovedFrom = text is null ? null : VolumeText.MovedFrom(text), PartOf = text is null ? null : VolumeText.PartOf(text),
        };
        var info = new VolumeInfo(name, Guid.ParseExact(name, "D"), data?.AllocatedBytes ?? 0, tags, text, new(problems.ToImmutable()));
        // The folders of a second disk are not this one's: what is written for one must not reach the other.
        var links = read.Where(one => one.Place.Folder.Name != folder && !homes.Contains(one)).Select(one => one.Place.Folder.Name).Order(StringComparer.Ordinal);
        return new FileVolume(info, new([folder, .. links]), at.Text is { Kind: not EntryKind.Folder });
    }

    /// <summary>
    /// Whose parent a volume is, only the child's text says. Where that cannot be read, a volume of the same folder that says it has a child and has none
    /// that is known is taken for the parent. Otherwise that one could be written or deleted, and the child would be lost for good.
    /// </summary>
    private static IEnumerable<FileVolume> Guarded(List<FileVolume> volumes)
    {
        var parents = volumes.Select(volume => volume.Info.Parent).ToHashSet();
        foreach (var folder in volumes.GroupBy(volume => volume.Folders[0]))
        {
            var below = volumes.Where(volume => volume.Folders.Contains(folder.Key) && !parents.Contains(volume.Uuid) && volume.Info.Slot is { } slot
                && (slot.Role == VolumeRole.Internal || (slot.Role == VolumeRole.Shared && volume.Folders[0] != folder.Key))).ToList();
            var unread = 0;
            foreach (var volume in folder)
            {
                yield return volume.Info.Slot is not null || below.Count == 0 ? volume
                    : volume with { Info = volume.Info with { Tags = volume.Info.Tags with { Parent = below[unread++ % below.Count].Uuid } } };
            }
        }
    }
}
