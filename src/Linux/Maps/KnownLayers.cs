namespace OvirtSpm.Linux.Maps;

/// <summary>The UUIDs of the layers above each volume, so that finding them costs the same with any number of maps.</summary>
/// <remarks>It may still have a map that the kernel has removed on its last close. Any thread may use it.</remarks>
sealed class KnownLayers
{
    readonly Lock gate = new();
    readonly Dictionary<string, List<string>> ofVolumes = [];
    bool hasListed;

    /// <param name="list">Lists all maps of the machine. It is called only the first time.</param>
    public IReadOnlyList<string> Of(string volumeUuid, Func<IReadOnlyList<string>> list)
    {
        lock (gate)
        {
            if (!hasListed)
            {
                list().ToList().ForEach(Add);
                hasListed = true;
            }
            return [.. ofVolumes.GetValueOrDefault(volumeUuid) ?? []];
        }
    }

    public void Add(string uuid)
    {
        if (TailLayers.VolumeOf(uuid) is not { } volume)
        {
            return;
        }
        lock (gate)
        {
            ofVolumes[volume] = [.. (ofVolumes.GetValueOrDefault(volume) ?? []).Union([uuid])];
        }
    }

    public void Remove(string uuid)
    {
        if (TailLayers.VolumeOf(uuid) is not { } volume)
        {
            return;
        }
        lock (gate)
        {
            if (ofVolumes.TryGetValue(volume, out var layers) && layers.Remove(uuid) && layers is [])
            {
                ofVolumes.Remove(volume);
            }
        }
    }
}
