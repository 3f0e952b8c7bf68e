using OvirtSpm.Formats.Foreign;
using OvirtSpm.VolumeOps.Hooks;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Node.Offline;

/// <summary>Runs the hooks of an offline command, before it acquires any lease and after it has released them.</summary>
sealed class HookedCommands(IStoragePool pool, PoolHooks hooks) : IStoragePool
{
    public Task<TReply> AskAsync<TReply>(IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default) =>
        hooks.AskAsync(request, pool, () => pool.AskAsync(request, progress, stop), stop);

    public ValueTask DisposeAsync() => pool.DisposeAsync();
}

/// <summary>Runs the hooks of an offline import.</summary>
/// <param name="reader">Serves the read-only requests that the hooks need.</param>
sealed class HookedTransfer(IFileTransfer transfer, PoolHooks hooks, IStoragePool reader) : IFileTransfer
{
    public Task<VolumeReply> ImportAsync(CreateVolumeRequest request, ImageSource file, IProgress<double> progress, CancellationToken stop) =>
        hooks.CreateAsync(HookVerb.Import, request, reader, () => transfer.ImportAsync(request, file, progress, stop), stop);

    public Task ExportAsync(string reference, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop) => transfer.ExportAsync(reference, path, format, progress, stop);

    public Task ExportSinceAsync(string reference, string since, string path, IProgress<double> progress, CancellationToken stop) =>
        transfer.ExportSinceAsync(reference, since, path, progress, stop);

    public async ValueTask DisposeAsync()
    {
        await transfer.DisposeAsync();
        await reader.DisposeAsync();
    }
}
