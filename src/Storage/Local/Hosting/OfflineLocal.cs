using OvirtSpm.Formats.Foreign;
using OvirtSpm.Linux.Processes;
using OvirtSpm.VolumeOps.Hooks;

namespace OvirtSpm.Storage.Local.Hosting;

/// <summary>Handles requests on a local domain without a node. For each change, the command temporarily owns the store.</summary>
/// <param name="read">Opens the store read-only, whichever process owns it.</param>
/// <param name="own">Opens the store as its owner, waiting for other commands to finish.</param>
sealed class OfflineLocal(Func<Task<ILocalStore>> read, Func<CancellationToken, Task<ILocalStore>> own, LocalPorts ports, IHooks? hooks = null) : IStoragePool, IFileTransfer
{
    readonly PoolHooks hooks = new(hooks, async volume =>
    {
        await using var seen = await read();
        return LocalDescription.PathOf(volume, seen);
    });

    public async Task<TReply> AskAsync<TReply>(IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default)
    {
        if (request.OnlyReads)
        {
            await using var seen = await read();
            return await LocalReader.HandlersOf(seen, ports.Host, ports.Templates).AnswerAsync(request, progress, stop);
        }
        return await hooks.AskAsync(request, this, () => OwnAsync(pool => pool.AskAsync(request, progress, stop), stop), stop);
    }

    public Task<VolumeReply> ImportAsync(CreateVolumeRequest request, ImageSource file, IProgress<double> progress, CancellationToken stop) =>
        hooks.CreateAsync(
            HookVerb.Import, request, this, () => OwnAsync(pool => pool.ImportVolumeAsync(request, file, progress, stop), stop), stop);

    public Task ExportAsync(string reference, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop) => OwnAsync(async pool =>
    {
        await pool.ExportVolumeAsync(reference, path, format, progress, stop);
        return true;
    }, stop);

    public Task ExportSinceAsync(string reference, string since, string path, IProgress<double> progress, CancellationToken stop) => OwnAsync(async pool =>
    {
        await using var file = new FileStream(path, FileMode.CreateNew, FileAccess.Write, FileShare.None, bufferSize: 0, useAsync: true);
        await pool.ExportSinceAsync(reference, since, file, progress, stop);
        FileFlush.ToStorage(file);
        return true;
    }, stop);

    public Task<ActivateVolumeReply> ActivateAsync(string reference, bool readOnly, CancellationToken stop) => hooks.ActivateAsync(reference, this, IsActive, async () =>
    {
        await using var store = await own(stop);
        var (volume, path) = await new LocalStoragePool(store, ports).AttachAsync(reference, readOnly, stop);
        return LocalDisk.Describe(volume, path, readOnly, LocalHomes.Of(store.Settings, volume.Notes));
    }, stop);

    public Task<VolumeReply> DeactivateAsync(string reference, bool force, CancellationToken stop) =>
        hooks.DeactivateAsync(reference, this, IsActive, () => OwnAsync(pool => pool.DetachAsync(reference, force), stop), stop);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    static bool IsActive(VolumeReply volume) => volume.ActiveOn.Count > 0;

    async Task<T> OwnAsync<T>(Func<LocalStoragePool, Task<T>> act, CancellationToken stop)
    {
        await using var store = await own(stop);
        return await act(new LocalStoragePool(store, ports));
    }
}
