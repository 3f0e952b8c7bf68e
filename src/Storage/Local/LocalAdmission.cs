using OvirtSpm.Formats.Journal;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Storage.Local.Kernel;

namespace OvirtSpm.Storage.Local;

/// <summary>Connects a local domain to <see cref="Admission"/>.</summary>
sealed class LocalAdmission : IAdmittedPool
{
    readonly ILocalStore store;
    readonly LocalPorts ports;
    readonly RequestHandlers handlers;
    readonly RequestFile requests;
    readonly Admission admission;
    readonly Lazy<Task> loaded;

    public LocalAdmission(ILocalStore store, LocalPorts ports, RequestHandlers handlers)
    {
        (this.store, this.ports, this.handlers) = (store, ports, handlers);
        requests = new RequestFile(store.KeptFolder, ports.Note);
        admission = new Admission(this, requests);
        loaded = new(() => requests.LoadAsync(store));
        handlers.On<RememberRequest, RememberReply>(admission.RememberAsync);
    }

    public bool IsLocal => true;

    public async Task<TReply> RunAsync<TReply>(IPoolRequest<TReply> request, Func<IPoolRequest<TReply>, Task<TReply>> act)
    {
        if (!request.OnlyReads)
        {
            // An interrupted request is judged by the volumes, so this precedes every change.
            await loaded.Value;
        }
        return await admission.RunAsync(request, act);
    }

    public TaskReply? Recall(RequestId id) => TaskRecall.Find(requests, id, _ => null);

    public Task<TReply> AskAsync<TReply>(
        IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default) =>
        handlers.AnswerAsync(request, progress, stop);

    public async Task<VolumeInfo> ResolveAsync(string reference) =>
        LocalDescription.InfoOf(LocalDescription.Find(reference, await store.ListAsync(), store.Uuid), store.Uuid);

    public Task<IEnumerable<VolumeInfo>> ImageOfAsync(VolumeInfo volume) => Task.FromResult<IEnumerable<VolumeInfo>>([volume]);

    public async Task<IEnumerable<Guid>> CalledAsync(string alias) =>
        (await store.ListAsync()).Where(volume => volume.Notes.Alias == alias).Select(volume => volume.Uuid);

    public async Task<VolumeReply?> DescribeAsync(Guid volume) =>
        await store.FindAsync(volume) is { } found ? LocalDescription.Describe(found, store.Uuid, ports.Host, ports.Templates.Shown) : null;

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
