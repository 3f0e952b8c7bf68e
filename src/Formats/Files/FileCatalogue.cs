using System.Collections.Immutable;
using OvirtSpm.Formats.Ovirt;
using OvirtSpm.Formats.Sizes;
using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Formats.Files;

/// <summary>A volume that is a file.</summary>
/// <param name="Folders">
/// The directories under <c>images</c> that contain the volume, its own first. A template is linked into that of each disk based on it.
/// </param>
/// <param name="HasText">False if the volume has no metadata file.</param>
public sealed record FileVolume(VolumeInfo Info, EquatableList<string> Folders, bool HasText = true)
{
    public Guid Uuid => Info.Uuid;

    /// <summary>The length of the data file when the directory was listed.</summary>
    public long LengthBytes { get; init; }

    /// <summary>For display: the volume with the size that its guest sees, which the SPM may not have recorded yet.</summary>
    public VolumeInfo Seen => Info.Slot is { Format: VolumeFormat.Raw } slot && RawSize.OfFile(LengthBytes) > slot.CapacityBytes
        ? Info with { Slot = slot with { CapacityBytes = RawSize.OfFile(LengthBytes) } } : Info;

    /// <summary>The path relative to the domain's directory.</summary>
    public string Path => PathIn(Folders[0], Info.Name);

    public static string PathIn(string folder, string name) => $"{FileCatalogue.Images}/{folder}/{name}";
}

/// <summary>Builds the volume list of a file domain from its directory listings, without I/O.</summary>
/// <remarks>
/// A volume exists if its metadata file does. A data file without one is listed but never served: its metadata may have been lost.
/// </remarks>
public static class FileCatalogue
{
    public const string Images = "images";
    public const string LeaseSuffix = ".lease";

    /// <summary>Lists the volumes without checking their chains; <see cref="VolumeCatalogue.WithChains"/> does that.</summary>
    /// <returns>The volumes sorted by name, so that the order is stable.</returns>
    public static ImmutableArray<FileVolume> Read(Guid domain, IEnumerable<ImageFolder> folders)
    {
        var volumes = folders.Where(folder => IsUuid(folder.Name)).SelectMany(Places)
            .GroupBy(place => place.Name)
            .OrderBy(volume => volume.Key, StringComparer.Ordinal)
            .Select(volume => Join(domain, volume.Key, [.. volume])).ToList();
        return volumes.TrueForAll(volume => volume.Info.Slot is not null)
            ? [.. volumes] : [.. WithGuessedParents(volumes).OrderBy(volume => volume.Info.Name, StringComparer.Ordinal)];
    }

    /// <summary>Accepts only oVirt's spelling of a UUID (lowercase, with hyphens). A file with another spelling is not ours.</summary>
    public static bool IsUuid(string name) => Guid.TryParseExact(name, "D", out var uuid) && uuid.ToString() == name;

    public static bool IsText(ImageEntry entry) => entry.Kind != EntryKind.Folder && entry.Name.EndsWith(VolumeText.Suffix, StringComparison.Ordinal) && IsUuid(entry.Name[..^VolumeText.Suffix.Length]);

    /// <summary>The files of one volume in one directory.</summary>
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
        // Prefer the volume's own directory, named after its image: a template's metadata is updated there first.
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
        // oVirt truncates an OVF store or saved memory to its content.
        else if (text is { Format: VolumeFormat.Raw } && data.SizeBytes < text.CapacityBytes
            && OvirtContent.Of(text) is null or OvirtContent.Iso)
        {
            Add(VolumeProblemKind.SizeMismatch,
                $"it is raw with a capacity of {SizeText.Format(text.CapacityBytes)}, but its file has only " +
                $"{SizeText.Format(data.SizeBytes)}: another program truncated it");
        }

        // File volumes have no slot, so the slot number is 0.
        var tags = VolumeTags.Finished(text?.Image ?? Guid.ParseExact(folder, "D"), text?.Parent ?? Guid.Empty, 0) with
        {
            MovedFrom = text is null ? null : VolumeText.MovedFrom(text), PartOf = text is null ? null : VolumeText.PartOf(text),
        };
        var info = new VolumeInfo(name, Guid.ParseExact(name, "D"), data?.AllocatedBytes ?? 0, tags, text, new(problems.ToImmutable()));
        // Exclude another disk that has the same volume UUID, so that a change to this volume does not affect it.
        var links = read.Where(one => one.Place.Folder.Name != folder && !homes.Contains(one)).Select(one => one.Place.Folder.Name).Order(StringComparer.Ordinal);
        return new FileVolume(info, new([folder, .. links]), at.Text is { Kind: not EntryKind.Folder })
        {
            LengthBytes = data?.SizeBytes ?? 0,
        };
    }

    /// <summary>
    /// Guesses the parent of each volume whose metadata is unreadable, since only that metadata names it: an internal volume or linked
    /// template in the same directory that has no known child. Otherwise the parent could be modified or deleted, and the child lost for
    /// good.
    /// </summary>
    private static IEnumerable<FileVolume> WithGuessedParents(List<FileVolume> volumes)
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
