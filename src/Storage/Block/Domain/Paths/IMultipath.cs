namespace OvirtSpm.Storage.Block.Domain.Paths;

/// <summary>Port: the multipath devices of this machine.</summary>
interface IMultipath
{
    /// <returns>Null if the path is not a multipath device, or its state cannot be read.</returns>
    MultipathMap? Find(string path);

    /// <summary>Asks multipathd, which may not answer.</summary>
    Task<QueueLimit> QueueLimitAsync(MultipathMap map, CancellationToken stop);
}
