using System.Collections.Concurrent;

namespace OvirtSpm.Storage.Files;

/// <summary>One term as SPM of a file domain.</summary>
/// <remarks>
/// F1: every creation, change or removal of a volume is one rename into or out of the staging directory of the SPM's epoch. A new SPM
/// removes the directories of lower epochs before it serves requests, so a predecessor's late rename fails on the server:
/// <code>
/// SPM of epoch 7                     SPM of epoch 8
/// checks the fence, stalls
///                                    acquires the lease, creates spm.d/8, removes spm.d/7, reads the volumes
/// renames spm.d/7/x: no such file
/// </code>
/// </remarks>
sealed class FileTerm : ITerm
{
    static readonly TimeSpan JournalPause = TimeSpan.FromSeconds(1), TidyingLimit = TimeSpan.FromSeconds(1);

    /// <summary>An NFS server releases a dead host's locks within its lease time, 90 s by default.</summary>
    static readonly TimeSpan LockTimeout = TimeSpan.FromMinutes(2), LockPause = TimeSpan.FromMilliseconds(100);

    readonly TimeProvider clock;
    readonly PoolCounters counters;
    readonly ReserveUpkeep upkeep;
    readonly FolderChanges changes;
    readonly Action<PoolSpace>? onSpace;
    readonly SemaphoreSlim writing = new(1), folders = new(1);
    readonly TaskCompletionSource closing = new(TaskCreationOptions.RunContinuationsAsynchronously);
    readonly ConcurrentDictionary<Task, bool> tidying = [];
    int steps, drafts;
    bool accepts = true;

    FileTerm(FileDomain domain, PoolFence fence, OperationJournal journal, PoolSettings settings, TimeProvider clock, PoolCounters counters,
        Action<PoolSpace>? onSpace)
    {
        (Domain, Fence, Journal, Settings, this.clock, this.counters, this.onSpace) =
            (domain, fence, journal, settings, clock, counters, onSpace);
        SpaceRules = new FileSpaceRules(this);
        Reserve = new SpaceReserve(domain.Share);
        upkeep = new ReserveUpkeep(domain, journal, Reserve);
        changes = new FolderChanges(domain, fence.Epoch);
    }

    public FileDomain Domain { get; }

    public IShare Share => Domain.Share;

    public PoolFence Fence { get; }

    public FileTable Volumes { get; private set; } = new([]);

    public OperationJournal Journal { get; }

    public PoolSettings Settings { get; private set; }

    /// <summary>The file system's size and free space at the last poll.</summary>
    public ShareSpace Space { get; private set; }

    public FileSpaceRules SpaceRules { get; }

    public SpaceReserve Reserve { get; }

    public uint? Seqno => null;

    public IReadOnlyList<string> Notes { get; private init; } = [];

    string Staging => DomainFiles.Staging(Fence.Epoch);

    /// <summary>Takes over the pool: shuts out former SPMs (F1, F3), and then reads the volumes.</summary>
    /// <param name="onSpace">Called with the pool's space once a second.</param>
    public static async Task<TermStart> BeginAsync(
        FileDomain domain, PoolFence fence, TimeProvider clock, PoolCounters? counters = null, Action<PoolSpace>? onSpace = null)
    {
        var started = clock.GetTimestamp();
        while (!domain.TryLockTerm())
        {
            if (!fence.MayWrite() || clock.GetElapsedTime(started) > LockTimeout)
            {
                return new TermStart.Failed("a former SPM still holds locks on the domain's files and may write: "
                    + "its process has not exited, or the server has not released the locks of a host that is down");
            }
            await Pause.ForAsync(LockPause, clock, CancellationToken.None);
        }
        var start = await BeginLockedAsync(domain, fence, clock, counters ?? new PoolCounters(), onSpace);
        if (start is not TermStart.Begun)
        {
            domain.UnlockTerm();
        }
        return start;
    }

    static async Task<TermStart> BeginLockedAsync(
        FileDomain domain, PoolFence fence, TimeProvider clock, PoolCounters counters, Action<PoolSpace>? onSpace)
    {
        using var entry = fence.Enter();
        try
        {
            await domain.Announcements.ReadAsync(); // R57
            var settings = await FileStorage.SettingsAsync(domain.Share);
            if (settings is null)
            {
                return new TermStart.Failed(
                    $"{DomainFiles.Settings} is missing: the domain was released, or the share is no longer mounted");
            }
            var before = await domain.Journal.ReadAsync(null);
            var former = await FormerAsync(domain.Share);
            var highest = Math.Max(Math.Max(settings.Pool.Epoch, before.HighestEpoch), former.DefaultIfEmpty().Max());
            if (highest >= fence.Epoch)
            {
                return new TermStart.EpochNotAbove(highest);
            }
            if (before.Later is { } later)
            {
                return new TermStart.Failed(
                    $"the journal has {later}. A later version of this program has been SPM of this pool; upgrade this host");
            }
            var journal = new OperationJournal(domain.Journal, fence.Epoch, before);
            var term = new FileTerm(domain, fence, journal, settings, clock, counters, onSpace)
            {
                Notes = [.. before.Damage.Select(damage => damage.ToString())],
            };
            await term.OpenStagingAsync(former);
            term.Space = await domain.Share.SpaceAsync();
            await term.upkeep.RunAsync(term.Space, term.Draft);
            // F4: the announcements need a block, and a takeover must not.
            if (term.Space.FreeBytes >= SpaceReserve.AmpleBytes)
            {
                await term.changes.BeginAsync();
            }
            entry.Dispose();
            term.Volumes = await TakeoverScan.ReadAsync(domain, fence);
            return new TermStart.Begun(term);
        }
        catch (Exception failed) when (failed is IOException or Refusal)
        {
            fence.Close(failed.Message);
            return new TermStart.Failed(failed.Message);
        }
    }

    public async Task RunAsync()
    {
        while (!closing.Task.IsCompleted && Fence.ClosedBecause is null)
        {
            await Task.WhenAny(closing.Task, Pause.ForAsync(JournalPause, clock, CancellationToken.None));
            try
            {
                await Domain.Announcements.ReadAsync(); // R57
                await WriteJournalAsync();
                Space = await Share.SpaceAsync();
                await upkeep.RunAsync(Space, Draft);
                var space = FileSpaceRules.Of(Space, Settings.Space, FileSpaceRules.Promised(Volumes.All));
                onSpace?.Invoke(space with { IsChanging = Journal.Open.Any() });
                // R25: reread the lease, in case an operator has reset it.
                await Fence.ConfirmAsync();
            }
            catch (IOException failed)
            {
                // R6: a failed write may still land, so the term ends.
                Fence.Close(failed.Message);
            }
        }
        while (Volatile.Read(ref steps) > 0)
        {
            await Pause.ForAsync(TimeSpan.FromMilliseconds(5), clock, CancellationToken.None);
        }
        try
        {
            // Record the last outcomes, so that the next SPM does not recover those operations.
            await WriteJournalAsync();
        }
        catch (IOException failed)
        {
            Fence.Close(failed.Message);
        }
        // Wait only briefly for background cleanup; the next takeover removes whatever is left.
        await Task.WhenAny(WhenTidyAsync(), Pause.ForAsync(TidyingLimit, clock, CancellationToken.None));
        await Domain.WhenControlWritesReturnedAsync();
        Domain.UnlockTerm();
    }

    /// <summary>Runs cleanup that no request waits for, such as freeing a deleted volume's space.</summary>
    public void InBackground(Func<Task> tidy)
    {
        var task = TidyAsync(tidy);
        tidying.TryAdd(task, true);
        task.ContinueWith(done => tidying.TryRemove(done, out _), TaskContinuationOptions.ExecuteSynchronously);
    }

    /// <summary>Completes when the background cleanup started so far has finished.</summary>
    public Task WhenTidyAsync() => Task.WhenAll(tidying.Keys);

    static async Task TidyAsync(Func<Task> tidy)
    {
        try
        {
            await tidy();
        }
        catch (IOException)
        {
            // The next SPM removes the staging directory.
        }
    }

    public void StopAccepting()
    {
        Volatile.Write(ref accepts, false);
        closing.TrySetResult();
    }

    /// <summary>Returns a new, unique path in the staging directory.</summary>
    public string Draft() => $"{Staging}/{Interlocked.Increment(ref drafts)}";

    /// <summary>The staging path of a deleted volume that this SPM or the next must wipe.</summary>
    public string WipedDraft(Guid volume) => $"{Staging}/{FileWiping.Prefix}{volume}";

    /// <summary>F1: performs the fenced rename that commits a change.</summary>
    /// <exception cref="Refusal">The rename failed, or its outcome is unknown.</exception>
    public async Task MoveAsync(string from, string to, string what)
    {
        Interlocked.Increment(ref steps);
        var started = clock.GetTimestamp();
        try
        {
            if (!Volatile.Read(ref accepts) || !Fence.MayWrite())
            {
                throw Refusal.NotLeader(
                    $"{what}: this host is no longer the SPM. Nothing was changed; try again, and the request goes to the new SPM.");
            }
            switch (await changes.MoveAsync(from, to))
            {
                case MoveOutcome.NotThere when await Share.StatAsync(Staging) is null:
                    Fence.Close("the directory of this epoch is missing: another host is SPM");
                    throw Refusal.NotLeader($"{what}: another host is SPM. Nothing was changed; try again.");
                case MoveOutcome.NotThere:
                    throw Refusal.Conflict($"{what}: {from} or the directory of {to} is missing. Another program changed the domain.");
                case MoveOutcome.InTheWay:
                    throw Refusal.Conflict($"{what}: {to} already exists. Another program created it; nothing was changed.");
            }
            // R1: after the deadline, the rename is not acknowledged, because a successor may already have read the directory.
            if (!Fence.MayWrite())
            {
                counters.Unknown();
                throw Refusal.Unknown(
                    $"{what}, or the outcome is unknown: this host lost the SPM role during the operation. It is safe to try again.");
            }
            DiagnosticLog.Commits.Debug($"renamed {from} to {to} in {clock.GetElapsedTime(started).TotalMilliseconds:0.0} ms");
            counters.Committed(1, clock.GetElapsedTime(started));
        }
        catch (IOException failed)
        {
            throw EndAsUnknown(what, failed);
        }
        finally
        {
            Interlocked.Decrement(ref steps);
        }
    }

    /// <summary>
    /// R6: ends the term after a call with an unknown outcome, because the cached state may be stale. The next term rereads it.
    /// </summary>
    public Refusal EndAsUnknown(string what, IOException failed)
    {
        Fence.Close(failed.Message);
        return Refusal.Unknown($"{what}, or the outcome is unknown: {failed.Message} It is safe to try again in a moment.");
    }

    /// <summary>
    /// Serializes multi-step changes to image directories, so that a deletion cannot remove a directory while a volume is being added to
    /// it.
    /// </summary>
    public async Task<IDisposable> LockFoldersAsync() => await folders.EnterAsync();

    /// <summary>Records an operation durably in the journal. Call this before the operation's first step.</summary>
    public async Task<JournalRecord.Begun> BeginAsync(OperationKind kind, RequestId? request, Guid volume, long fromBytes = 0, long toBytes = 0)
    {
        var operation = Journal.Begin(kind, request, volume, fromBytes, toBytes);
        Journal.Enqueue(operation);
        try
        {
            if (!await WriteJournalAsync())
            {
                throw Refusal.NotLeader($"volume {volume} was not changed: this host is no longer the SPM. Try again.");
            }
        }
        catch (Exception failed) when (failed is IOException or Refusal)
        {
            Journal.Withdraw([operation]);
            Journal.Leave(operation);
            if (failed is IOException)
            {
                // R6: the failed write may still land, so the term ends.
                Fence.Close(failed.Message);
                throw Refusal.Unknown($"it is not known whether volume {volume} was changed: {failed.Message}. It is safe to try again.");
            }
            throw;
        }
        return operation;
    }

    /// <summary>Replaces <see cref="DomainFiles.Settings"/>.</summary>
    public async Task SetAsync(PoolSettings settings, bool isTakeover = false)
    {
        await ReplaceAsync(DomainFiles.Settings, settings.ToBytes(), "the settings were not changed", isEssential: isTakeover);
        Settings = settings;
    }

    /// <summary>Replaces a file atomically.</summary>
    public async Task ReplaceAsync(string path, byte[] text, string what, bool isEssential = false)
    {
        var draft = Draft();
        try
        {
            await Reserve.WriteAsync(draft, text, isEssential);
            await MoveAsync(draft, path, what);
        }
        catch (Refusal)
        {
            // A full file system may have left a partial file.
            InBackground(() => Share.RemoveAsync(draft));
            throw;
        }
    }

    /// <returns>False if the fence does not permit the write.</returns>
    async Task<bool> WriteJournalAsync()
    {
        using var turn = await writing.EnterAsync();
        return await Journal.AppendAsync(Fence);
    }

    /// <summary>
    /// Creates this epoch's staging directory and then removes the earlier ones. In this order, another host always finds the highest
    /// epoch.
    /// </summary>
    async Task OpenStagingAsync(IReadOnlyList<ulong> former)
    {
        if (!Fence.MayWrite())
        {
            throw Refusal.NotLeader("the lease was lost before the pool was taken over");
        }
        await Share.CreateFolderAsync(DomainFiles.StagingRoot);
        await Reserve.CreateFolderAsync(DomainFiles.Uses, isEssential: true);
        await Reserve.CreateFolderAsync(Staging, isEssential: true);
        await SetAsync(Settings with { Pool = Settings.Pool with { Epoch = Fence.Epoch } }, isTakeover: true);
        foreach (var epoch in former)
        {
            foreach (var wiped in (await Share.ListAsync(DomainFiles.Staging(epoch)) ?? [])
                .Where(entry => entry.Name.StartsWith(FileWiping.Prefix, StringComparison.Ordinal)))
            {
                // Keep volumes that still have to be wiped; recovery resumes them from the journal.
                await MoveAsync($"{DomainFiles.Staging(epoch)}/{wiped.Name}", $"{Staging}/{wiped.Name}", "the pool was not taken over");
            }
            // A late rename of that SPM either lands before this removal, and so before the volumes are read, or fails.
            await Share.RemoveAsync(DomainFiles.Staging(epoch));
        }
        var uses = new VolumeUses(Share);
        foreach (var over in (await uses.AllAsync()).Where(user => user.Use == VolumeUse.Work))
        {
            // Only an SPM writes Work entries, so this one is from an earlier term.
            await uses.RemoveAsync(over);
        }
    }

    public static async Task<IReadOnlyList<ulong>> FormerAsync(IShare share) =>
        [.. (await share.ListAsync(DomainFiles.StagingRoot) ?? [])
            .Select(entry => ulong.TryParse(entry.Name, System.Globalization.NumberStyles.None,
                System.Globalization.CultureInfo.InvariantCulture, out var epoch) ? epoch : 0).Where(epoch => epoch > 0)];
}
