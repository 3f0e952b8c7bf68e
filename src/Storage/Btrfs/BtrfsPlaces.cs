namespace OvirtSpm.Storage.Btrfs;

/// <summary>What lies in the directory of a domain on btrfs.</summary>
/// <remarks><code>
/// .spm/domain.json         who the domain is, and its rules
/// .spm/lock  owner         held by the one process that changes anything; who that is
/// .spm/known/UUID.json     a template that was not fetched, or a volume that went with an earlier file system
/// .spm/use/UUID            a volume that programs of this host may use, in this boot of it
/// base/UUID/               a template: a read-only subvolume
/// vol/UUID/                a volume: a subvolume with volume.json, and disk.raw or root/
/// part/                    what is being made; removed when the domain is opened
/// gone/                    what was removed; deleted in the background
/// </code></remarks>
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

    /// <summary>Where its content is.</summary>
    public string PathOf(VolumeNotes volume) => $"{Place(volume.Uuid, volume.IsTemplate)}/{(volume.Content == VolumeContent.Tree ? TreeFolder : DiskFile)}";
}
