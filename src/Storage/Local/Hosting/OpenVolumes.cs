namespace OvirtSpm.Storage.Local.Hosting;

/// <summary>The volumes that were in use when the node last polled its store.</summary>
sealed class OpenVolumes
{
    public IReadOnlyList<ActiveVolumeReply> All { get; set; } = [];

    public ActiveVolumeReply? Find(Guid volume) => All.FirstOrDefault(open => open.Volume == $"{volume}");

    public Guid? At(string path) => All.FirstOrDefault(open => open.Socket == path) is { } found ? Guid.Parse(found.Volume) : null;
}
