using System.Collections.Concurrent;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>The volumes that this node serves, and the lock that serializes changes to them.</summary>
sealed class ActiveVolumes
{
    readonly ConcurrentDictionary<Guid, ActiveVolume> volumes = [];

    /// <summary>Held while a volume is activated, deactivated or changes its access mode. Lookups and extends do not take it.</summary>
    public SemaphoreSlim Changing { get; } = new(1);

    /// <summary>The node is stopping, and no further volume may be activated.</summary>
    public bool IsClosed { get; private set; }

    /// <summary>A snapshot, which later changes do not affect.</summary>
    public IReadOnlyCollection<ActiveVolume> All => [.. volumes.Values];

    public ActiveVolume? Find(Guid volume) => volumes.GetValueOrDefault(volume);

    public ActiveVolume? FindBySocket(string path) => volumes.Values.FirstOrDefault(volume => volume.Served.IsAt(path));

    public ActiveVolume Put(ActiveVolume volume) => volumes[volume.Volume] = volume;

    public void Remove(Guid volume) => volumes.TryRemove(volume, out _);

    public void Close() => IsClosed = true;
}
