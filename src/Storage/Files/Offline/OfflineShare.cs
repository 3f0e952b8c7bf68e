using OvirtSpm.Formats.Foreign;

namespace OvirtSpm.Storage.Files.Offline;

/// <summary>Handles requests on a file domain without a node. For each change, the command temporarily becomes the SPM.</summary>
sealed class OfflineShare(Func<IShare> open, OfflinePorts ports, bool wait) : IStoragePool, IFileTransfer
{
    readonly ShareReader reader = new(open());

    public async Task<TReply> AskAsync<TReply>(IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default)
    {
        if (ShareReader.CanAnswer(request))
        {
            return await reader.AskAsync(request, progress, stop);
        }
        await using var pool = await OpenAsync(stop);
        return await pool.AskAsync(request, progress, stop);
    }

    public async Task<VolumeReply> ImportAsync(CreateVolumeRequest request, ImageSource file, IProgress<double> progress, CancellationToken stop)
    {
        await using var pool = await OpenAsync(stop);
        return await pool.Pool.ImportVolumeAsync(request, file, progress, stop);
    }

    public async Task ExportAsync(string reference, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop)
    {
        await using var pool = await OpenAsync(stop);
        await pool.Pool.ExportVolumeAsync(reference, path, format, progress, stop);
    }

    /// <summary>Becomes the SPM of the domain.</summary>
    public static async Task<OfflinePool> LeadAsync(IShare share, OfflinePorts ports, bool wait, CancellationToken stop)
    {
        var domain = await FileDomain.OpenAsync(share);
        return await OfflinePool.OpenAsync(
            domain, ports, wait, (fence, _) => FileTerm.BeginAsync(domain, fence, ports.WallClock),
            (term, membership) =>
            {
                var space = FileSpace.Of((FileTerm)term);
                return Task.FromResult<ILeadingPool>(new FileStoragePool(
                    (FileTerm)term, space, new VolumeUses(share), membership, ports.Imager(space), ports.Choice, ports.WallClock,
                    ports.Log));
            }, stop);
    }

    public ValueTask DisposeAsync() => reader.DisposeAsync();

    Task<OfflinePool> OpenAsync(CancellationToken stop) => LeadAsync(open(), ports, wait, stop);
}
