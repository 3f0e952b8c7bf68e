using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.VolumeOps.Hooks;

/// <summary>Wraps a pool so that hooks run before and after its changes.</summary>
/// <param name="reader">Serves the read-only lookups that describe a change to the hooks.</param>
sealed class HookedPool(IWorkingPool pool, PoolHooks hooks, IStoragePool reader) : IWorkingPool
{
    public Task<TReply> AskAsync<TReply>(IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default) =>
        hooks.AskAsync(request, reader, () => pool.AskAsync(request, progress, stop), stop, Recall);

    public TaskReply? Recall(RequestId id) => pool.Recall(id);

    public Task<VolumeReply> ImportVolumeAsync(CreateVolumeRequest request, ImageSource file, IProgress<double> progress, CancellationToken stop) =>
        hooks.CreateAsync(HookVerb.Import, request, reader, () => pool.ImportVolumeAsync(request, file, progress, stop), stop, Recall);

    public Task ExportVolumeAsync(string reference, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop) =>
        pool.ExportVolumeAsync(reference, path, format, progress, stop);

    public Task<VolumeReply> UploadVolumeAsync(CreateVolumeRequest request, Upload upload, IProgress<double> progress, CancellationToken stop) =>
        hooks.CreateAsync(HookVerb.Upload, request, reader, () => pool.UploadVolumeAsync(request, upload, progress, stop), stop, Recall);

    public Task<VolumeReply> DownloadVolumeAsync(string reference, Download download, CancellationToken stop) => pool.DownloadVolumeAsync(reference, download, stop);

    public bool Has(DepartureRequest request) => pool.Has(request);

    public Task<DepartureRequest> AuthorizeAsync(string mover, DepartureRequest request) => pool.AuthorizeAsync(mover, request);

    public Task<VolumeReply> LeaveVolumeAsync(DepartureRequest request, string id, Departure departure, CancellationToken stop) =>
        request.Stays ? pool.LeaveVolumeAsync(request, id, departure, stop) :
        hooks.MoveAsync(
            HookVerb.Departure, request.Volume, id, reader, () => pool.LeaveVolumeAsync(request, id, departure, stop), stop, Recall);

    public Task<VolumeReply> ReceiveVolumeAsync(IMoveSource source, string reference, string id, IProgress<double> progress, CancellationToken stop) =>
        hooks.MoveAsync(
            HookVerb.Move, reference, id, reader, () => pool.ReceiveVolumeAsync(source, reference, id, progress, stop), stop, Recall);

    public Task<VolumeReply> ReplicateVolumeAsync(IMoveSource source, string volume, IProgress<double> progress, CancellationToken stop) =>
        pool.ReplicateVolumeAsync(source, volume, progress, stop);

    public ValueTask DisposeAsync() => pool.DisposeAsync();
}
