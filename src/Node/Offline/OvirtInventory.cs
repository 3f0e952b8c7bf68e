using OvirtSpm.Formats.Ovirt;
using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Node.Offline;

/// <summary>A domain's volumes and the VMs in its OVF stores, read without a lease, so that oVirt may still be using it.</summary>
/// <param name="Ovfs">The contents of all valid stores.</param>
/// <param name="Warnings">One for each store that cannot be used.</param>
sealed record OvirtInventory(Guid Domain, IReadOnlyList<VolumeInfo> Volumes, IReadOnlyList<StoredOvf> Ovfs, IReadOnlyList<string> Warnings)
{
    /// <summary>No store could be used, although the domain has some.</summary>
    public bool IsUnreadable { get; init; }

    /// <summary>The volumes of each image, without those that are being created, moved here or deleted.</summary>
    public ILookup<Guid?, VolumeInfo> Images => field ??= Volumes
        .Where(volume => volume.Tags is { Initializing: false, Removal: RemovalMark.None, MovedFrom: null })
        .ToLookup(volume => volume.Slot?.Image ?? volume.Tags.Image);

    /// <param name="list">Reads the volumes from the storage.</param>
    /// <param name="read">Fills a buffer from the start of a volume.</param>
    public static async Task<OvirtInventory> ReadAsync(
        Guid domain, Func<Task<IReadOnlyList<VolumeInfo>>> list, Func<VolumeInfo, byte[], Task> read)
    {
        var (volumes, ovfs, warnings, hasValid) = (await list(), new List<StoredOvf>(), new List<string>(), false);
        foreach (var store in volumes.Where(volume => OvirtContent.Of(volume.Slot) == OvirtContent.Store).ToList())
        {
            try
            {
                var archive = new byte[OvfStore.ContentBytes(store.Slot!.Description)];
                if (archive is [])
                {
                    continue;
                }
                await read(store, archive);
                volumes = await list();
                ovfs.AddRange(volumes.Any(now => now.Uuid == store.Uuid && now.Slot == store.Slot) ? OvfStore.Read(archive)
                    : throw new InvalidDataException("the engine updated it while it was being read"));
                hasValid = true;
            }
            catch (Exception unusable) when (unusable is InvalidDataException or IOException or Refusal)
            {
                warnings.Add($"the OVF store {store.Name} of domain {domain} is ignored: {unusable.Message.TrimEnd('.')}");
            }
        }
        return new(domain, volumes, ovfs, warnings) { IsUnreadable = !hasValid && warnings is not [] };
    }
}
