using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using OvirtSpm.Api.Client;
using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Journal;
using OvirtSpm.Formats.Sizes;
using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Api.Tasks;

/// <summary>The uploads, downloads and departures of a node while it is SPM. Each runs as an ordinary task.</summary>
sealed class NodeTransfers(NodeTasks tasks, Func<IWorkingPool> leading, TimeProvider clock) : IDiskTransfers
{
    /// <summary>The idle timeout of uploads and downloads. An abandoned upload would otherwise keep its space and its slot.</summary>
    public static readonly TimeSpan IdleLimit = TimeSpan.FromMinutes(15);

    /// <summary>
    /// The idle timeout of a departure or a delegated transfer. The other node sends keepalives, so silence means that it is gone and
    /// must not keep the volume from guests.
    /// </summary>
    public static readonly TimeSpan SilenceLimit = TimeSpan.FromMinutes(1);

    /// <summary>Limits the open transfers. Each keeps the map of its disk in memory, and an upload needs an extent and a slot.</summary>
    const int MaxOpen = 64;

    readonly ConcurrentDictionary<string, Upload> uploads = [];
    readonly ConcurrentDictionary<string, Download> downloads = [];
    readonly ConcurrentDictionary<string, Departure> departures = [];

    /// <summary>The mover that began each departure, for as long as its task is listed; null for another role.</summary>
    readonly ConcurrentDictionary<string, string?> movers = [];

    /// <summary>What each open transfer was asked for, by its object, so that another request with its id does not join it.</summary>
    readonly ConditionalWeakTable<object, string> subjects = [];

    public async Task<TransferReply> BeginUploadAsync(UploadRequest request)
    {
        if (request.SizeBytes is <= 0 or > DomainLimits.LargestDiskBytes || request.Volume is null)
        {
            throw Refusal.Invalid($"an upload of {request.SizeBytes} bytes is refused: specify the size of the disk, "
                + $"up to {SizeText.Format(DomainLimits.LargestDiskBytes)}, and the volume to create.");
        }
        var (id, pool) = (tasks.Id(request.Volume.Request), leading());
        var upload = new Upload(request.SizeBytes, IdleLimit, clock) { Session = $"{Guid.NewGuid()}" };
        subjects.Add(upload, $"{request.SizeBytes} {RequestDigest.Of(request.Volume, null)}");
        return await BeginAsync(
            uploads, id, "upload", request.Volume.Volume, upload, upload.Opened,
            (progress, stop) => pool.UploadVolumeAsync(request.Volume with { Request = id }, upload, progress, stop), request.Volume.Alias);
    }

    public async Task<TransferReply> BeginDownloadAsync(string reference, string? request, string? since = null)
    {
        var (id, pool) = (tasks.Id(request), leading());
        var download = new Download(IdleLimit, clock) { Since = since, Session = $"{Guid.NewGuid()}" };
        subjects.Add(download, $"{reference}\n{since}");
        return await BeginAsync(downloads, id, "download", reference, download, download.Opened,
            (_, stop) => pool.DownloadVolumeAsync(reference, download, stop));
    }

    public async Task<DepartureReply> BeginDepartureAsync(DepartureRequest request, string? mover = null)
    {
        if (string.IsNullOrWhiteSpace(request.Volume) || request.Request is null)
        {
            throw Refusal.Invalid("the request is incomplete: 'volume' is the volume to move, 'request' is the id of the departure.");
        }
        var (id, pool) = (tasks.Id(request.Request), leading());
        if (tasks.Find(id) is { HasEnded: true })
        {
            // This is a late duplicate. A reopened departure would wait for a client that has already finished.
            throw Refusal.Conflict($"the departure {id} has finished. Use a new id.");
        }
        if (!pool.Has(request))
        {
            return new DepartureReply(request.From, Transfer: null, ExtentBytes: 0, Volumes: []);
        }
        if (mover is not null)
        {
            request = await pool.AuthorizeAsync(mover, request);
            RequireOwn(id, mover);
        }
        var mine = new Departure(SilenceLimit, clock) { Stays = request.Stays };
        subjects.Add(mine, $"{request.Stays} {request.Volume}");
        await BeginAsync(departures, id, "departure", request.Volume, mine, mine.Opened, (_, stop) =>
        {
            movers[id] = mover;
            return pool.LeaveVolumeAsync(request, id, mine, stop);
        });
        foreach (var forgotten in movers.Keys.Where(other => tasks.Find(other) is null))
        {
            movers.TryRemove(forgotten, out _);
        }
        // If this request joined a departure with the same id, that one may not be open yet.
        var open = Departure(id);
        await Task.WhenAny(open.Opened, tasks.EndOf(id));
        var chain = open.Chain ?? throw Gone(id);
        return new DepartureReply(
            request.From, id, chain.ExtentBytes, [.. chain.Volumes.Select(DepartingChain.Describe)], open.Stays, chain.Template);
    }

    public void RequireOwn(string task, string mover)
    {
        if (tasks.Find(task) is { } known && (known.Kind != "departure" || movers.GetValueOrDefault(task) != mover))
        {
            throw new Refusal(RefusalCode.Denied, $"'{mover}' has the role mover, and did not begin the task {task}. Use another token.");
        }
    }

    /// <summary>Keeps a new grant from inheriting the departures of a revoked one with the same name.</summary>
    public void Disown(string mover)
    {
        foreach (var departure in movers.Where(one => one.Value == mover))
        {
            movers.TryRemove(departure);
        }
    }

    public TransferReply Get(string transfer)
    {
        var task = tasks.Find(transfer) ?? throw Gone(transfer);
        var (received, missing) = uploads.TryGetValue(transfer, out var upload) ? upload.Progress : (0, []);
        if (departures.TryGetValue(transfer, out var departure))
        {
            departure.KeepAlive();
        }
        var size = upload?.SizeBytes ?? (downloads.TryGetValue(transfer, out var download) ? download.SizeBytes : departure?.SizeBytes ?? task.Result?.VirtualSizeBytes ?? 0);
        return new TransferReply(
            task.Task, task.Kind, task.Volume, task.State, size, received,
            [.. missing.Select(gap => new RangeReply(gap.OffsetBytes, gap.LengthBytes))],
            AcceptsRanges: departure is null, downloads.GetValueOrDefault(transfer)?.Version);
    }

    public Upload Upload(string transfer) => uploads.GetValueOrDefault(transfer) ?? throw Gone(transfer);

    public Download Download(string transfer) => downloads.GetValueOrDefault(transfer) ?? throw Gone(transfer);

    public Task<DelegationReply> DelegateAsync(string transfer, DelegationRequest request) => uploads.TryGetValue(transfer, out var upload)
        ? Delegations.AnswerAsync(upload, request, () => tasks.Cancel(transfer))
        : Delegations.AnswerAsync(Download(transfer), request, () => tasks.Cancel(transfer));

    public Departure Departure(string transfer) => departures.GetValueOrDefault(transfer) ?? throw Gone(transfer);

    public async Task<VolumeReply> FinishAsync(string transfer)
    {
        if (uploads.TryGetValue(transfer, out var upload))
        {
            upload.Finish();
        }
        else if (downloads.TryGetValue(transfer, out var download))
        {
            download.Finish();
        }
        else if (departures.TryGetValue(transfer, out var departure))
        {
            await departure.FinishAsync();
        }
        // A transfer that has already finished returns its stored outcome.
        return await tasks.EndOfAsync<VolumeReply>(tasks.Find(transfer) ?? throw Gone(transfer));
    }

    /// <summary>Starts a transfer, or joins the running one with the same id.</summary>
    async Task<TransferReply> BeginAsync<T>(
        ConcurrentDictionary<string, T> open, string id, string kind, string volume, T mine, Task opened,
        Func<IProgress<double>, CancellationToken, Task<VolumeReply>> act, string? name = null)
        where T : class
    {
        if (!open.ContainsKey(id) && uploads.Count + downloads.Count + departures.Count >= MaxOpen)
        {
            throw Refusal.Unavailable($"{MaxOpen} disk transfers are in progress, which is the limit. Try again when one has completed; "
                + "'spm task list' shows them, and 'spm task cancel' stops one that is not needed.");
        }
        var joined = open.GetOrAdd(id, mine);
        if (SubjectOf(joined) != SubjectOf(mine))
        {
            throw RequestDeduplicator.OtherKind(RequestId.TryParse(id, out var parsed) ? parsed : default);
        }
        if (joined == mine)
        {
            var begun = tasks.Begin(id, kind, volume, async (progress, stop) =>
            {
                try
                {
                    return await act(progress, stop);
                }
                finally
                {
                    open.TryRemove(new(id, mine));
                }
            }, name);
            if (begun.Kind != kind)
            {
                open.TryRemove(new(id, mine));
                throw Refusal.Conflict($"{id} is the id of a running task of kind {begun.Kind}. Give each request its own id.");
            }
            await Task.WhenAny(opened, tasks.EndOf(id));
            if (!opened.IsCompleted)
            {
                // The task finished without opening the transfer: it failed, the journal shows that it was already done, or this request
                // joined a task that was just finishing. Remove the entry, which will never be opened.
                open.TryRemove(new(id, mine));
                await tasks.EndOfAsync<VolumeReply>(begun);
            }
        }
        return Get(id);
    }

    string? SubjectOf(object transfer) => subjects.TryGetValue(transfer, out var subject) ? subject : null;

    Refusal Gone(string transfer) => Refusal.NotFound(
        $"transfer {transfer} was not found: it has finished, or its SPM has stopped. "
        + $"'spm task show {Shell.Word(transfer)}' shows what is known about it.").Because(
        tasks.Find(transfer) is null or { Code: nameof(RefusalCode.NotLeader) or nameof(RefusalCode.OutcomeUnknown) }
            ? FailoverReasons.SpmLost : null);
}
