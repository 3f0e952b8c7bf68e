using Microsoft.Extensions.Logging;
using OvirtSpm.BlockDomain;
using OvirtSpm.CommonPool;
using OvirtSpm.Contracts;
using OvirtSpm.FilePool;

namespace OvirtSpm.SpmNode.Composition;

/// <summary>The domain that a node serves, opened, and what its kind adds to the node.</summary>
sealed record NodeStorage(IControlArea Ground, Func<NodeParts, KindParts> Kind) : IDisposable
{
    public static async Task<NodeStorage> OpenAsync(NodeOptions options, ILogger log)
    {
        if (DomainPlace.Of(options.Lun!) is DomainPlace.Directory there)
        {
            if (options.Activation == "dm")
            {
                throw Refusal.Unsupported($"{there.Path} is a directory, and the kernel maps only volumes on LUNs. Omit 'activation': "
                    + "guests open the files directly.");
            }
            var files = await FileDomain.OpenAsync(there.Open());
            return new NodeStorage(files, parts => FileParts.Create(parts, files));
        }
        var lun = LunAccess.OpenLun(options.Lun!, readOnly: false, options.SectorSize, devices: options.Devices);
        try
        {
            var group = await PoolDomain.OpenAsync(lun);
            foreach (var device in group.Devices.Missing())
            {
                log.Warn($"{device} is not visible on this host: volumes stored on it cannot be used here");
            }
            return new NodeStorage(group, parts => VolumeGroupParts.Create(parts, group));
        }
        catch
        {
            lun.Dispose();
            throw;
        }
    }

    public void Dispose() => Ground.Dispose();
}
