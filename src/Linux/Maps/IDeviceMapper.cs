namespace OvirtSpm.Linux.Maps;

/// <summary>The kernel's device-mapper. Maps are addressed by UUID, because a name may have been reused.</summary>
/// <remarks>All calls are synchronous.</remarks>
/// <exception cref="IOException">The kernel rejected the call.</exception>
internal interface IDeviceMapper
{
    /// <returns>Null when there is no such map.</returns>
    MapState? Find(string uuid);

    /// <summary>Uuids of all maps of this machine that have one.</summary>
    IReadOnlyList<string> List();

    /// <summary>Uuids of the maps above a volume's own map. Some of them may no longer exist.</summary>
    IReadOnlyList<string> LayersOf(string volumeUuid);

    /// <summary>Creates a map without a table, which is a device of size zero.</summary>
    void Create(string name, string uuid);

    /// <summary>Loads the inactive table, replacing any previous one. The next resume makes it live.</summary>
    void Load(string uuid, IReadOnlyList<MapTarget> table, bool readOnly);

    /// <summary>Makes the loaded table live, after waiting for the I/O in flight under the old one.</summary>
    void Resume(string uuid);

    /// <summary>Queues all new I/O until the map is resumed. Use it only on a map with no I/O in flight.</summary>
    void Suspend(string uuid);

    /// <summary>Counts the requests that a map has accepted and not completed.</summary>
    /// <remarks>
    /// Requests queued in a suspended map are counted only in the map above it: Linux 6.1 counts them when they leave the queue.
    /// </remarks>
    InFlight InFlight(string number);

    /// <returns>False if the map is open and was not removed.</returns>
    /// <exception cref="RemovalStuckException">The kernel did not finish in time.</exception>
    bool Remove(string uuid);

    /// <summary>UUIDs of the maps whose removal is overdue.</summary>
    IReadOnlyList<string> StuckRemovals { get; }

    /// <summary>Removes the map on its last close (deferred removal).</summary>
    void RemoveWhenClosed(string uuid);

    /// <summary>Ensures that the device node and the symlink exist and refer to this map.</summary>
    /// <returns>The symlink's path, <c>/dev/GROUP/VOLUME</c>.</returns>
    string EnsureNodes(MapState map, string group, string volume);

    /// <summary>Like <see cref="EnsureNodes"/>, for a map that is not an LVM volume.</summary>
    /// <returns><c>/dev/mapper/NAME</c>.</returns>
    string EnsureNode(MapState map);

    /// <summary>Undoes <see cref="EnsureNode"/>.</summary>
    void RemoveNode(string name);

    /// <summary>Undoes <see cref="EnsureNodes"/>.</summary>
    void RemoveNodes(string name, string group, string volume);
}
