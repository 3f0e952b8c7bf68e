namespace OvirtSpm.Storage.Btrfs;

/// <summary>The directory layout of a btrfs domain.</summary>
/// <remarks>
/// <code>
/// .spm/domain.json         the domain's identity and settings
/// .spm/lock, lock.owner    held by the only process that may change the domain; its address
/// .spm/known/UUID.json     a template not yet fetched, or a volume lost with an earlier file system
/// .spm/use/UUID            an active volume, and the host's boot id
/// base/UUID/               a template: a read-only subvolume
/// vol/UUID/                a volume: a subvolume with volume.json, and disk.raw or root/
/// part/                    subvolumes being created; removed when an owner opens the domain
/// gone/                    removed subvolumes; deleted in the background
/// </code>
/// </remarks>
sealed record BtrfsPlaces(string Root)
{
    public const string DiskFile = "disk.raw", TreeFolder = "root", NotesFile = "volume.json", DomainFile = ".spm/domain.json";

    public string Domain => $"{Root}/{DomainFile}";

    public string Own => $"{Root}/.spm";

    public string Known => $"{Root}/.spm/known";

    public string Uses => $"{Root}/.spm/use";

    public string Bases => $"{Root}/base";

    public string Volumes => $"{Root}/vol";

    public string Drafts => $"{Root}/part";

    public string Gone => $"{Root}/gone";

    public IEnumerable<string> Folders => [Own, Known, Uses, Bases, Volumes, Drafts, Gone];

    public string KnownOf(Guid volume) => $"{Known}/{volume}.json";

    public string Place(Guid volume, bool isTemplate) => $"{(isTemplate ? Bases : Volumes)}/{volume}";

    /// <summary>The path of the volume's disk file or root directory.</summary>
    public string PathOf(VolumeNotes volume) => $"{Place(volume.Uuid, volume.IsTemplate)}/{(volume.Content == VolumeContent.Tree ? TreeFolder : DiskFile)}";
}
