namespace OvirtSpm.Storage.Block.Domain.Paths;

/// <summary>Port: the multipath devices of this machine.</summary>
interface IMultipath
{
    /// <returns>Null if the path is not a multipath device, or its state cannot be read.</returns>
    MultipathMap? Find(string path);

    /// <returns>The multipath device of which the device is one path, or null.</returns>
    string? MapOver(string path);

    /// <summary>Queries multipathd for the map's queueing limit, which is unknown if the daemon does not respond.</summary>
    Task<QueueLimit> QueueLimitAsync(MultipathMap map, CancellationToken stop);
}
