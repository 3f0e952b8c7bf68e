using System.Diagnostics;
using System.Globalization;
using System.Net.Http.Headers;
using System.Net.Http.Json;
using System.Text.Json;
using OvirtSpm.Coordination.Hosts;

namespace OvirtSpm.Api.Client;

/// <summary>A node's HTTP API as seen by the CLI and by other nodes. Redirects to the leader are followed.</summary>
sealed partial class NodeClient : IPeerNode, IDisposable
{
    readonly NodeCalls calls;
    string? purposeQuery;
    bool isReleaseCompared;

    /// <param name="isForeign">
    /// The node belongs to another pool. Its redirects are not followed, because they could lead anywhere, including back to this host.
    /// </param>
    /// <param name="spm">If the node is contacted as the SPM: details for the error message in case it does not respond.</param>
    public NodeClient(
        string url, TimeSpan? timeout = null, HttpMessageHandler? handler = null, SpmSilence? spm = null, bool isForeign = false)
    {
        if (!Uri.TryCreate(url, UriKind.Absolute, out var address) || address.Scheme is not ("http" or "https" or LocalSocket.Scheme))
        {
            throw Refusal.Invalid($"'{url}' is not the address of a node: http://HOST:PORT is expected.");
        }
        calls = new NodeCalls(address, timeout ?? TimeSpan.FromMinutes(10), handler, spm, isForeign);
    }

    /// <summary>Set for a user's commands, which retry after a failover; see <see cref="FailoverWait"/>.</summary>
    /// <remarks>A signal also ends their wait for a reply.</remarks>
    public bool WaitsForFailover { get; init => field = calls.IsInterruptible = value; }

    /// <summary>Set for a command from another machine, which calls <see cref="RequireReleaseAsync"/> before its first change.</summary>
    public bool ComparesRelease { get; init; }

    /// <summary>The address uses unencrypted HTTP.</summary>
    public bool IsPlain => calls.Node.Scheme == Uri.UriSchemeHttp;

    /// <summary>Directs all further requests through this node to another host of the pool.</summary>
    /// <param name="host">The target's name or host id; null for the contacted node.</param>
    /// <exception cref="Refusal">The host does not exist, or does not answer.</exception>
    public async Task<NodeClient> OnAsync(string? host)
    {
        if (host is not null)
        {
            await Toward(host).StatusAsync();
        }
        return this;
    }

    /// <summary>Like <see cref="OnAsync"/>, without the check. The first request then shows whether the host answers.</summary>
    public NodeClient Toward(string? host)
    {
        if (host is not null)
        {
            calls.TargetHost(host);
        }
        return this;
    }

    /// <summary>R41: refuses a pool with a running node that is too old for this program, and would ignore parts of a request.</summary>
    public async Task RequireReleaseAsync()
    {
        if ((await HostsAsync()).FirstOrDefault(IsTooOld) is { } old)
        {
            throw Refusal.Unsupported($"nothing was changed, because '{old.Name}' runs {Builds.NameOf(old.Build)}, which is too old for "
                + $"this program. Upgrade that pool to {Builds.Previous} first.");
        }

        static bool IsTooOld(HostReply host) =>
            host is { State: "live", Kind: "node", Build: { } build } && Builds.PoolVersionOf(build) == 0;
    }

    /// <summary>Directs all further requests to the node of a guest's task. A node forwards the requests for other tasks itself.</summary>
    public Task<NodeClient> AtTaskAsync(string? task) =>
        OnAsync(TaskId.Parse(task) is { Owner: TaskOwner.Guest, Host: var host } ? $"{host}" : null);

    /// <summary>Like <see cref="AtTaskAsync"/>, without the check, which would fail while the task's node restarts.</summary>
    public NodeClient TowardTask(string task) =>
        Toward(TaskId.Parse(task) is { Owner: TaskOwner.Guest, Host: var host } ? $"{host}" : null);

    /// <inheritdoc cref="Access.OnBehalfHeader"/>
    public NodeClient For(Caller user)
    {
        calls.ActFor(user);
        return this;
    }

    public string Address => calls.Node.OriginalString;

    /// <summary>Requests for the SPM go through this node, not straight to the SPM.</summary>
    /// <remarks>
    /// A node that has just started does not know the SPM's key yet. It looks the key up when it first has to forward a request.
    /// </remarks>
    public bool Relays(StatusReply status) => status.LeaderId == status.HostId || status.PassesOn
        || calls.Node.Scheme == LocalSocket.Scheme && status.LeaderUrl is { } leader && !NodeAddress.IsForOwnHostOnly(leader);

    public Task<StatusReply> StatusAsync() => SendAsync<StatusReply>(HttpMethod.Get, "v1/status");

    /// <param name="limit">After this time, the node answers with the problems that it knows by then.</param>
    public Task<HealthReply> HealthAsync(TimeSpan? limit = null) =>
        SendAsync<HealthReply>(HttpMethod.Get, limit is { } time ? $"v1/health?limitMilliseconds={time.TotalMilliseconds:0}" : "v1/health");

    public Task<string> MetricsAsync() =>
        calls.AskAsync("metrics", () => new HttpRequestMessage(HttpMethod.Get, "metrics"), content => content.ReadAsStringAsync());

    /// <summary>Lists the host's domains. Only a gateway has this route.</summary>
    public Task<IReadOnlyList<DomainEntry>> DomainsAsync() => SendAsync<IReadOnlyList<DomainEntry>>(HttpMethod.Get, "v1/domains");

    public Task<IReadOnlyList<HostReply>> HostsAsync() => SendAsync<IReadOnlyList<HostReply>>(HttpMethod.Get, "v1/hosts");

    public Task<TReply> AskAsync<TReply>(IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default)
    {
        if (!WaitsForFailover || request.OnlyReads)
        {
            return AskOnceAsync(request, progress, stop);
        }
        var task = request as ITaskRequest;
        return new FailoverWait([this], progress, stop) { IsIdempotent = FailoverWait.CanRepeat(request) }.RunAsync(
            task?.Request, id => AskOnceAsync(id is null ? request : (IPoolRequest<TReply>)task!.WithId(id), progress, stop));
    }

    async Task<TReply> AskOnceAsync<TReply>(IPoolRequest<TReply> request, IProgress<double>? progress, CancellationToken stop)
    {
        if (progress is not null && request is ITaskRequest { IsLong: true } work)
        {
            return (TReply)await TaskWatch.RunAsync(this, work, progress, stop);
        }
        var (method, path, body) = PoolRoutes.CallOf(request);
        return await SendAsync<TReply>(method, path, body);
    }

    /// <summary>Starts a task without waiting for it to finish.</summary>
    public Task<TaskReply> BeginAsync(ITaskRequest request)
    {
        var (method, path, body) = PoolRoutes.CallOf(request);
        return SendAsync<TaskReply>(method, path, body, later: true);
    }

    public Task<TaskReply> BeginAsync(DiskRequest request)
    {
        var (method, path, body) = DiskChangeRoutes.CallOf(request);
        return SendAsync<TaskReply>(method, path, body, later: true);
    }

    public Task<IReadOnlyList<DefinedGuestReply>> DefinitionsAsync(string disk) =>
        SendAsync<IReadOnlyList<DefinedGuestReply>>(HttpMethod.Get, $"v1/disks/{Uri.EscapeDataString(disk)}/definitions");

    public Task<IReadOnlyList<TaskReply>> DiskTasksAsync() => SendAsync<IReadOnlyList<TaskReply>>(HttpMethod.Get, "v1/disk-tasks");

    public Task<IReadOnlyList<TaskReply>> TasksAsync() => SendAsync<IReadOnlyList<TaskReply>>(HttpMethod.Get, "v1/tasks");

    /// <param name="wait">How long to wait for the task to finish before returning its state.</param>
    public async Task<TaskReply> TaskAsync(string task, TimeSpan wait = default)
    {
        var asked = Stopwatch.GetTimestamp();
        var reply = await SendAsync<TaskReply>(
            HttpMethod.Get, string.Create(CultureInfo.InvariantCulture, $"{TaskPath(task)}?wait={wait.TotalSeconds:0.###}"));
        var left = wait - Stopwatch.GetElapsedTime(asked);
        if (!reply.HasEnded && left > TimeSpan.Zero)
        {
            // A new SPM replies immediately for a task that it knows only from the journal. Keep the caller from busy polling.
            await Task.Delay(left);
        }
        return reply;
    }

    public Task<TaskReply> CancelTaskAsync(string task) => SendAsync<TaskReply>(HttpMethod.Delete, TaskPath(task));

    /// <summary>Cancels a task and waits for it to stop. Errors are ignored.</summary>
    /// <remarks>A task without a kind is known only from the journal, and its recovery may wait for a dead host without limit.</remarks>
    public async Task EndTaskAsync(string task)
    {
        try
        {
            await CancelTaskAsync(task);
            while (await TaskAsync(task, TimeSpan.FromSeconds(1)) is { HasEnded: false, Kind: not "" })
            {
            }
        }
        catch (Refusal)
        {
            // The task's resources are released when its SPM stops or the task times out. Do not mask the caller's own error.
        }
    }

    /// <summary>Labels the transfers that this client begins.</summary>
    /// <inheritdoc cref="TaskReply.Purpose"/>
    public NodeClient WithPurpose(string purpose)
    {
        purposeQuery = $"purpose={purpose}";
        return this;
    }

    public Task<TransferReply> BeginUploadAsync(UploadRequest request) =>
        SendAsync<TransferReply>(HttpMethod.Post, purposeQuery is null ? "v1/uploads" : $"v1/uploads?{purposeQuery}", request);

    public Task<TransferReply> BeginDownloadAsync(string reference, string request, string? since = null)
    {
        string?[] query =
            [$"request={Uri.EscapeDataString(request)}", since is null ? null : $"since={Uri.EscapeDataString(since)}", purposeQuery];
        return SendAsync<TransferReply>(
            HttpMethod.Post, $"{PoolRoutes.Volume(reference)}/downloads?{string.Join('&', query.OfType<string>())}");
    }

    public Task<IReadOnlyList<ExtentReply>> ExtentsAsync(string transfer) => SendAsync<IReadOnlyList<ExtentReply>>(HttpMethod.Get, Transfer(transfer) + "/extents");

    public Task<TransferReply> ChangeUploadAsync(string transfer, UploadChange change) => SendAsync<TransferReply>(HttpMethod.Patch, Transfer(transfer) + "/content", change);

    /// <summary>Writes one range of an upload. The call is idempotent.</summary>
    public Task<TransferReply> PutAsync(string transfer, long offsetBytes, ReadOnlyMemory<byte> data) => AskAsync<TransferReply>("v1/transfers", () =>
    {
        var request = new HttpRequestMessage(HttpMethod.Put, Transfer(transfer) + "/content") { Content = new ReadOnlyMemoryContent(data) };
        request.Content.Headers.ContentRange = new ContentRangeHeaderValue(offsetBytes, offsetBytes + data.Length - 1);
        return request;
    });

    /// <summary>Writes the data and zero runs of a piece, in one request if the SPM supports that.</summary>
    public async Task PutAsync(TransferReply upload, DiskPiece piece)
    {
        var rest = piece.Data;
        foreach (var runs in piece.Runs.Chunk(upload.AcceptsRanges == true ? RangeList.MaxRanges : 1))
        {
            var data = rest[..(int)DiskPiece.DataBytes(runs)];
            rest = rest[data.Length..];
            await (runs switch
            {
                [{ Zero: true } hole] => ChangeUploadAsync(upload.Transfer, new UploadChange.Zero(hole.Start, hole.Length)),
                [var only] => PutAsync(upload.Transfer, only.Start, data),
                _ => AskAsync<TransferReply>(
                    "v1/transfers", () => new(HttpMethod.Put, Ranges(upload, runs)) { Content = new ReadOnlyMemoryContent(data) }),
            });
        }
    }

    /// <summary>Reads the data runs of a piece, in one request if the SPM supports that. A short read is an error.</summary>
    public async Task GetAsync(TransferReply download, DiskPiece piece)
    {
        if (download.AcceptsRanges == true && piece.Runs.Where(run => !run.Zero).ToList() is { Count: > 1 } runs)
        {
            await ReadAsync(Ranges(download, runs), null, piece.Data);
            return;
        }
        foreach (var (run, into) in piece.Parts().Where(part => !part.Run.Zero))
        {
            await ReadAsync(Transfer(download.Transfer) + "/content", run.Start, into);
        }
    }

    static string Ranges(TransferReply transfer, IEnumerable<DiskRun> runs) =>
        $"{Transfer(transfer.Transfer)}/content?ranges={RangeList.Format(runs)}";

    public Task<DepartureReply> BeginDepartureAsync(DepartureRequest request) => SendAsync<DepartureReply>(HttpMethod.Post, "v1/departures", request);

    /// <summary>Reads one range of a volume that is being moved. A short read is an error.</summary>
    public Task GetAsync(string departure, Guid volume, long offsetBytes, Memory<byte> into) =>
        ReadAsync($"{Transfer(departure)}/volumes/{volume}/content", offsetBytes, into);

    public Task<TransferReply> TransferAsync(string transfer) => SendAsync<TransferReply>(HttpMethod.Get, Transfer(transfer));

    Task<HttpContent> ReadAsync(string path, long? offsetBytes, Memory<byte> into) => calls.AskAsync(path, () =>
    {
        var request = new HttpRequestMessage(HttpMethod.Get, path);
        request.Headers.Range = offsetBytes is null ? null : new RangeHeaderValue(offsetBytes, offsetBytes + into.Length - 1);
        return request;
    }, async content =>
    {
        using var limit = new CancellationTokenSource(calls.Timeout);
        try
        {
            var body = await content.ReadAsStreamAsync(limit.Token);
            var sent = await body.ReadAtLeastAsync(into, into.Length, throwOnEndOfStream: false, limit.Token)
                + await body.ReadAsync(new byte[1], limit.Token);
            return sent == into.Length ? content : throw Refusal.Unavailable(
                $"{calls.Node} sent {content.Headers.ContentLength ?? sent} bytes, but {into.Length} were requested. Is that a node?");
        }
        catch (Exception cut) when (cut is IOException or OperationCanceledException)
        {
            throw cut is IOException ? new HttpRequestException(cut.Message, cut) : new TaskCanceledException(cut.Message, cut);
        }
    }, streams: true);

    public Task<VolumeReply> FinishTransferAsync(string transfer) => SendAsync<VolumeReply>(HttpMethod.Post, Transfer(transfer) + "/finish");

    public Task<ActivateVolumeReply> ActivateAsync(string reference, bool readOnly, bool exclusive = false) =>
        SendAsync<ActivateVolumeReply>(HttpMethod.Post, $"{PoolRoutes.Volume(reference)}/activate?readOnly={(readOnly ? "true" : "false")}{(exclusive ? "&exclusive=true" : "")}");

    public Task<VolumeReply> DeactivateAsync(string reference, bool force = false) =>
        SendAsync<VolumeReply>(HttpMethod.Post, $"{PoolRoutes.Volume(reference)}/deactivate{(force ? "?force=true" : "")}");

    public Task<ActivateVolumeReply> PrepareMigrationAsync(string reference) => SendAsync<ActivateVolumeReply>(HttpMethod.Post, $"{PoolRoutes.Volume(reference)}/migrate-prepare");

    public Task<AttachmentReply> AttachAsync(string disk, AttachRequest request) =>
        SendAsync<AttachmentReply>(HttpMethod.Put, Attachment(disk), request);

    public Task<AttachmentReply> AttachmentAsync(string disk) => SendAsync<AttachmentReply>(HttpMethod.Get, Attachment(disk));

    public Task<AttachmentReply> DetachAsync(string disk) => SendAsync<AttachmentReply>(HttpMethod.Delete, Attachment(disk));

    public Task<LibvirtReply> HookAsync(LibvirtHookRequest request) =>
        SendAsync<LibvirtReply>(HttpMethod.Post, "v1/libvirt/hook", request, once: true);

    public Task<PlugDiskReply> PlugAsync(PlugDiskRequest request) => SendAsync<PlugDiskReply>(HttpMethod.Post, "v1/libvirt/disks", request);

    public Task<PlugDiskReply> UnplugAsync(UnplugDiskRequest request) =>
        SendAsync<PlugDiskReply>(HttpMethod.Post, "v1/libvirt/removals", request);

    public Task<LibvirtReply> ImportAsync(ImportDisksRequest request) =>
        SendAsync<LibvirtReply>(HttpMethod.Post, "v1/libvirt/imports", request, once: true);

    public Task<LibvirtReply> FollowMoveAsync(MovedDiskRequest request) =>
        SendAsync<LibvirtReply>(HttpMethod.Post, "v1/libvirt/moves", request);

    public Task<LibvirtReply> PublishPathsAsync() => SendAsync<LibvirtReply>(HttpMethod.Post, "v1/libvirt/paths");

    public Task<TaskReply> BeginAsync(GuestWork work) => SendAsync<TaskReply>(HttpMethod.Post, "v1/guest-tasks", work with { Id = work.Id ?? Guid.NewGuid() });

    public Task<IReadOnlyList<TaskReply>> GuestTasksAsync() => SendAsync<IReadOnlyList<TaskReply>>(HttpMethod.Get, "v1/guest-tasks");

    public Task<TaskReply> FinishBackupAsync(string task) => SendAsync<TaskReply>(HttpMethod.Post, $"v1/guest-tasks/{Uri.EscapeDataString(task)}/finish");

    /// <summary>Opens a connection to the NBD server of a backup, on the host of its task.</summary>
    public Task<Stream> OpenBackupAsync(string task, CancellationToken stop) => calls.UpgradeAsync($"{TaskPath(task)}/nbd", stop);

    public Task<IReadOnlyList<BackupAgeReply>> BackupAgesAsync() => SendAsync<IReadOnlyList<BackupAgeReply>>(HttpMethod.Get, "v1/backups");

    public Task<BackupAgeReply[]> ReportAsync(BackupReport report) => SendAsync<BackupAgeReply[]>(HttpMethod.Post, "v1/backups", report);

    public Task<IReadOnlyList<BackupRunReply>> BackupRunsAsync() =>
        SendAsync<IReadOnlyList<BackupRunReply>>(HttpMethod.Get, "v1/backup-runs");

    public Task<BackupRunReply[]> BeginAsync(BackupStart start) =>
        SendAsync<BackupRunReply[]>(HttpMethod.Post, "v1/backup-runs/begin", start);

    public Task<BackupRunReply[]> RecordAsync(BackupRunReply run) => SendAsync<BackupRunReply[]>(HttpMethod.Post, "v1/backup-runs", run);

    public Task<BackupLocation[]> BackupLocationsAsync() => SendAsync<BackupLocation[]>(HttpMethod.Get, "v1/backup-locations");

    public Task RecordAsync(BackupLocation location) => SendAsync<BackupLocation[]>(HttpMethod.Post, "v1/backup-locations", location);

    public Task<PeerReply> AskPeerAsync(PeerStep step) => SendAsync<PeerReply>(HttpMethod.Post, "v1/peer-steps", step);

    public Task<IReadOnlyList<GuestReply>> GuestsAsync() => SendAsync<IReadOnlyList<GuestReply>>(HttpMethod.Get, "v1/guests");

    public Task<GuestReply> WatchGuestAsync(WatchGuestRequest request) => SendAsync<GuestReply>(HttpMethod.Post, "v1/guests", request);

    /// <returns>The guests that the node still watches.</returns>
    public Task<IReadOnlyList<GuestReply>> ForgetGuestAsync(string name) =>
        SendAsync<IReadOnlyList<GuestReply>>(HttpMethod.Delete, "v1/guests/" + Uri.EscapeDataString(name));

    /// <summary>Not retried, because each request creates a new CA.</summary>
    public Task<AuthorityReply> RenewAuthorityAsync() => SendAsync<AuthorityReply>(HttpMethod.Post, "v1/authority/renew", once: true);

    public Task<HandOverReply> HandOverAsync(HandOverRequest request) => SendAsync<HandOverReply>(HttpMethod.Post, "v1/handover", request);

    public Task<RekeyReply> RekeyAsync() => SendAsync<RekeyReply>(HttpMethod.Post, "v1/rekey");

    public Task<HandOverNoticeReply> NotifyAsync(HandOverNotice notice) =>
        SendAsync<HandOverNoticeReply>(HttpMethod.Post, "v1/handover/notice", notice);

    public Task<SpmReachReply> ReachSpmAsync() => SendAsync<SpmReachReply>(HttpMethod.Get, "v1/handover/reach", once: true);

    /// <summary>Not retried, because an event must not be logged twice.</summary>
    public Task<EventNoticeReply> NotifyAsync(EventNotice notice) =>
        SendAsync<EventNoticeReply>(HttpMethod.Post, "v1/events", notice, once: true);

    public Task<HostWishesReply> SetPreferencesAsync(string host, HostWishesRequest request) =>
        SendAsync<HostWishesReply>(HttpMethod.Post, $"v1/hosts/{Uri.EscapeDataString(host)}/wishes", request);

    public Task<ConfirmDeadReply> ConfirmDeadAsync(string host, ConfirmDeadRequest request) =>
        SendAsync<ConfirmDeadReply>(HttpMethod.Post, $"v1/hosts/{Uri.EscapeDataString(host)}/confirm-dead", request);

    public void Dispose() => calls.Dispose();

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    static string TaskPath(string task) => $"{TaskId.Parse(task).Route}/{Uri.EscapeDataString(task)}";

    static string Attachment(string disk) => "v1/attachments/" + Uri.EscapeDataString(disk);

    static string Transfer(string transfer) => "v1/transfers/" + Uri.EscapeDataString(transfer);

    async Task<T> SendAsync<T>(HttpMethod method, string path, object? body = null, bool later = false, bool once = false)
    {
        if (ComparesRelease && method != HttpMethod.Get && !isReleaseCompared)
        {
            await RequireReleaseAsync();
            isReleaseCompared = true;
        }
        return await AskAsync<T>(path, NewRequest, once);

        HttpRequestMessage NewRequest()
        {
            var content = body is null ? null : JsonContent.Create(body, GeneratedJson.Of<object>());
            var request = new HttpRequestMessage(method, path) { Content = content };
            if (later)
            {
                request.Headers.Add("Prefer", "respond-async");
            }
            return request;
        }
    }

    Task<T> AskAsync<T>(string path, Func<HttpRequestMessage> ask, bool once = false) => calls.AskAsync(path, ask, async content =>
        JsonSerializer.Deserialize(await content.ReadAsByteArrayAsync(), GeneratedJson.Of<T>()) ?? throw Refusal.Unavailable(
            $"{calls.Node}{path} returned an empty response."), once);
}
