using OvirtSpm.Api.Http;

namespace OvirtSpm.Tools.Bench;

/// <summary>A stub node that replies to extends immediately, so that only the round trip is measured.</summary>
sealed class BenchNode : INodeService
{
    static Refusal Nothing => Refusal.Unavailable("this node handles only extend requests.");

    public IHostService Hosts => throw Nothing;

    public IPoolHistory History => NoHistory.Instance;

    public EventNoticeReply Take(EventNotice notice) => throw Nothing;

    public ITaskService Tasks => throw Nothing;

    public IDiskTransfers Transfers => throw Nothing;

    public Task<TReply> AskAsync<TReply>(IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default) =>
        request is ExtendVolumeRequest extend
            ? Task.FromResult((TReply)(object)new ExtendVolumeReply(extend.Volume, extend.SizeBytes, 1L << 40, 1, 1, [new SegmentReply("pv", 1 << 20, extend.SizeBytes)]))
            : throw Nothing;

    public Task<string?> RedirectToLeaderAsync(string? volumeActiveHere = null) => Task.FromResult<string?>(null);

    public StatusReply Status() => throw Nothing;

    public Task<IReadOnlyList<HostReply>> HostsAsync() => throw Nothing;

    public Task<ActivateVolumeReply> ActivateAsync(string reference, bool readOnly, bool exclusive = false) => throw Nothing;

    public Task<VolumeReply> DeactivateAsync(string reference, bool force = false) => throw Nothing;

    public Task<GuestReply> WatchGuestAsync(WatchGuestRequest request) => throw Nothing;

    public IReadOnlyList<GuestReply> Guests() => throw Nothing;

    public Task<IReadOnlyList<GuestReply>> ForgetGuestAsync(string name) => throw Nothing;

    public string Metrics() => throw Nothing;

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
