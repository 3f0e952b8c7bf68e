using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace OvirtSpm.Storage.Files;

/// <summary>A listing of a file domain's volumes, and their API descriptions.</summary>
sealed class FileView(ImmutableArray<VolumeInfo> volumes)
{
    /// <summary>By the table's list of volumes, which every change replaces.</summary>
    static readonly ConditionalWeakTable<VolumeInfo[], FileView> ofUnchangedTables = [];

    readonly HashSet<Guid> parents = [.. volumes.Select(volume => volume.Parent)];
    readonly DiskMap disks = DiskMap.Of(volumes);

    public ImmutableArray<VolumeInfo> Volumes => volumes;

    /// <param name="controlArea">Provides the journal; null for a domain that has none.</param>
    public static async Task<FileView> OfAsync(FileTable table, FileDomain? controlArea = null)
    {
        var all = table.All;
        var files = all.Select(volume => table.File(volume.Uuid)!).ToList();
        if (files.Count > 0 && files.TrueForAll(file => file.HasText))
        {
            return ofUnchangedTables.GetValue(ImmutableCollectionsMarshal.AsArray(all)!, _ => Of(files));
        }
        if (controlArea is not null && files.Count > 0)
        {
            // Hide files without metadata that the journal shows as being created or deleted. The others have lost their metadata.
            var busy = (await controlArea.Journal.ReadAsync(null)).State().Open.Select(operation => operation.Volume).ToHashSet();
            files = [.. files.Where(file => file.HasText || !busy.Contains(file.Uuid))];
        }
        return Of(files);
    }

    static FileView Of(List<FileVolume> files) => new(VolumeCatalogue.WithChains([.. files.Select(file => file.Seen)]));

    /// <exception cref="Refusal">The reference is unknown or ambiguous.</exception>
    public VolumeInfo Find(string reference) => VolumeLookup.Find(reference, volumes);

    public VolumeReply Describe(VolumeInfo volume, IReadOnlyList<ActiveHost> users) => VolumeDescription.Describe(
        volume, disks, parents.Contains(volume.Uuid), volume.Slot is { } slot ? FileSpaceRules.MaxBytes(slot) : volume.AllocatedBytes,
        users);

    /// <param name="controlArea">Provides the host names. If null, no users are reported.</param>
    public static async Task<Func<VolumeInfo, IReadOnlyList<ActiveHost>>> UsersAsync(IShare share, IControlArea? controlArea)
    {
        var users = (await new VolumeUses(share).AllAsync()).ToLookup(user => user.Volume);
        if (users.Count == 0 || controlArea is null)
        {
            return _ => [];
        }
        var records = await new HostRecordStore(controlArea).ReadAllAsync();
        return volume => [.. users[volume.Uuid].Select(user =>
        {
            var name = records.ElementAtOrDefault(user.HostId - 1)?.Newest?.Name;
            return new ActiveHost(name, user.HostId, user.Use switch
            {
                VolumeUse.Read => ActiveHost.Read,
                VolumeUse.Work => ActiveHost.Prepare,
                _ => ActiveHost.Write,
            });
        })];
    }
}
