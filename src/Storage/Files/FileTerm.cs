using System.Collections.Concurrent;

namespace OvirtSpm.Storage.Files;

/// <summary>One term as SPM of a domain on files.</summary>
/// <remarks>
/// F1: whatever makes, changes or removes a volume is one rename into or out of the folder of the SPM's epoch. Before a new SPM serves it removes the
/// folders of lower epochs. A late step of its predecessor then finds no folder, and fails in the server:
/// <code>
/// SPM of epoch 7                                    SPM of epoch 8
/// asks the fence, is stopped
///                                                   takes the lease, makes spm.d/8, removes spm.d/7, reads the volumes
/// goes on: rename spm.d/7/x to images/x: no such file
/// </code></remarks>
sealed class FileTerm : ITerm
{
    static readonly TimeSpan JournalPause = TimeSpan.FromSeconds(1), TidyingLimit = TimeSpan.FromSeconds(1);

    /// <summary>An NFS server gives the locks of a host that is gone free within its lease time: 90 s, unless somebody changed it.</summary>
    static readonly TimeSpan LocksLast = TimeSpan.FromMinutes(2), LockPause = TimeSpan.FromMilliseconds(100);

    readonly TimeProvider clock;
    readonly PoolCounters counters;
    readonly Action<PoolSpace>? saw;
    readonly SemaphoreSlim writing = new(1), folders = new(1);
    readonly TaskCompletionSource closing = new(TaskCreationOptions.RunContinuationsAsynchronously);
    readonly ConcurrentDictionary<Task, bool> tidying = [];
    int steps, drafts;
    bool accepts = true;

    FileTerm(FileDomain domain, PoolFence fence, OperationJournal journal, PoolSettings settings, TimeProvider clock, PoolCounters counters, Action<PoolSpace>? saw)
    {
        (Domain, Fence, Journal, Settings, this.clock, this.counters, this.saw) = (domain, fence, journal, settings, clock, counters, saw);
    }

    public FileDomain Domain { get; }

    public IShare Share => Domain.Share;

    public PoolFence Fence { get; }

    public FileTable Volumes { get; private set; } = new([]);

    public OperationJournal Journal { get; }

    public PoolSettings Settings { get; private set; }

    /// <summary>Of the file system, when it was looked at last.</summary>
    public ShareSpace Space { get; private set; }

    public uint? Seqno => null;

    public IReadOnlyList<string> Notes { get; private init; } = [];

    string Workshop => DomainFiles.Workshop(Fence.Epoch);

    /// <summary>Takes the pool over: nothing of a former SPM can take effect any more, then what is there is read.</summary>
    /// <param name="saw">Told of the pool's space each second.</param>
    public static async Task<TermStart> BeginAsync(FileDomain domain, PoolFence fence, TimeProvider clock, PoolCounters? counters = null, Action<PoolSpace>? saw = null)
    {
        var started = clock.GetTimestamp();
        while (!domain.TryLockTerm())
        {
            if (!fence.MayWrite() || clock.GetElapsedTime(started) > LocksLast)
            {
                return new TermStart.Failed("a former SPM still holds locks on the domain's files and may write: "
                    + "its process has not exited, or the server has not released the locks of a host that is down");
            }
            await Pause.ForAsync(LockPause, clock, CancellationToken.None);
        }
        var start = await BeginLockedAsync(domain, fence, clock, counters ?? new PoolCounters(), saw);
        if (start is not TermStart.Begun)
        {
            domain.UnlockTerm();
        }
        return start;
    }

    static async Task<TermStart> BeginLockedAsync(FileDomain domain, PoolFence fence, TimeProvider clock, PoolCounters counters, Action<PoolSpace>? saw)
    {
        using var entry = fence.Enter();
        try
        {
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
            var term = new FileTerm(domain, fence, journal, settings, clock, counters, saw) { Notes = [.. before.Damage.Select(damage => damage.ToString())] };
            await term.OpenWorkshopAsync(former);
            term.Space = await domain.Share.SpaceAsync();
            term.Volumes = await domain.Storage.VolumesAsync();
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
                await WriteJournalAsync();
                Space = await Share.SpaceAsync();
                var space = FileSpaceRules.Of(Space, Settings.Space, FileSpaceRules.Promised(Volumes.All));
                saw?.Invoke(space with { IsChanging = Journal.Open.Any() });
                // R25: an SPM whose lease was taken away by hand finds it out.
                await Fence.ConfirmAsync();
            }
            catch (IOException failed)
            {
                // R6: it may still land.
                Fence.Close(failed.Message);
            }
        }
        while (Volatile.Read(ref steps) > 0)
        {
            await Pause.ForAsync(TimeSpan.FromMilliseconds(5), clock, CancellationToken.None);
        }
        try
        {
            // How the last operations ended: a successor would look after them again.
            await WriteJournalAsync();
        }
        catch (IOException failed)
        {
            Fence.Close(failed.Message);
        }
        // What is left of a former change goes with the next SPM's takeover, too.
        await Task.WhenAny(WhenTidyAsync(), Pause.ForAsync(TidyingLimit, clock, CancellationToken.None));
        await Domain.WhenControlWritesReturnedAsync();
        Domain.UnlockTerm();
    }

    /// <summary>For what nobody waits for: space that comes back.</summary>
    public void InBackground(Func<Task> tidy)
    {
        var task = TidyAsync(tidy);
        tidying.TryAdd(task, true);
        task.ContinueWith(done => tidying.TryRemove(done, out _), TaskContinuationOptions.ExecuteSynchronously);
    }

    /// <summary>What was begun by now in the background has ended.</summary>
    public Task WhenTidyAsync() => Task.WhenAll(tidying.Keys);

    static async Task TidyAsync(Func<Task> tidy)
    {
        try
        {
            await tidy();
        }
        catch (IOException)
        {
            // The next SPM removes the workshop.
        }
    }

    public void StopAccepting()
    {
        Volatile.Write(ref accepts, false);
        closing.TrySetResult();
    }

    /// <summary>A name in the workshop that nobody else has.</summary>
    public string Draft() => $"{Workshop}/{Interlocked.Increment(ref drafts)}";

    /// <summary>Where a volume's file waits to be overwritten, under this SPM or the next.</summary>
    public string WipedDraft(Guid volume) => $"{Workshop}/{FileWiping.Prefix}{volume}";

    /// <summary>F1: the step by which a change happens, or does not.</summary>
    /// <exception cref="Refusal">It did not happen, or that is not known.</exception>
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
            switch (await Share.MoveAsync(from, to))
            {
                case MoveOutcome.NotThere when await Share.LookAsync(Workshop) is null:
                    Fence.Close("the directory of this epoch is missing: another host is SPM");
                    throw Refusal.NotLeader($"{what}: another host is SPM. Nothing was changed; try again.");
                case MoveOutcome.NotThere:
                    throw Refusal.Conflict($"{what}: {from} or the directory of {to} is missing. Another program changed the domain.");
                case MoveOutcome.InTheWay:
                    throw Refusal.Conflict($"{what}: {to} already exists. Another program created it; nothing was changed.");
            }
            // R1: it happened; whether a successor had read the folder before is not known once the deadline has passed.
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
            throw Unsure(what, failed);
        }
        finally
        {
            Interlocked.Decrement(ref steps);
        }
    }

    /// <summary>R6: what is known here may be older than the storage from now on, so this term ends. The next one reads what is there.</summary>
    public Refusal Unsure(string what, IOException failed)
    {
        Fence.Close(failed.Message);
        return Refusal.Unknown($"{what}, or the outcome is unknown: {failed.Message} It is safe to try again in a moment.");
    }

    /// <summary>For a change of several steps in the folder of an image: a deletion that takes a whole folder must not take along what is just being added.</summary>
    public async Task<IDisposable> AloneInFoldersAsync()
    {
        await folders.WaitAsync();
        return new Turn(folders);
    }

    /// <summary>An operation that a successor has to know of, before its first step.</summary>
    public async Task<JournalRecord.Begun> BeginAsync(OperationKind kind, RequestId? request, Guid volume, long fromBytes = 0, long toBytes = 0)
    {
        var operation = Journal.Begin(kind, request, volume, fromBytes, toBytes);
        Journal.Later(operation);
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
                // R6: it may still land.
                Fence.Close(failed.Message);
                throw Refusal.Unknown($"it is not known whether volume {volume} was changed: {failed.Message}. It is safe to try again.");
            }
            throw;
        }
        return operation;
    }

    /// <summary>Changes what stands in <see cref="DomainFiles.Settings"/>.</summary>
    public async Task SetAsync(PoolSettings settings)
    {
        await ReplaceAsync(DomainFiles.Settings, settings.ToBytes(), "the settings were not changed");
        Settings = settings;
    }

    /// <summary>Puts a text in the place of the one that is there.</summary>
    public async Task ReplaceAsync(string path, byte[] text, string what)
    {
        var draft = Draft();
        try
        {
            await Share.WriteAsync(draft, text);
            await MoveAsync(draft, path, what);
        }
        catch (Refusal)
        {
            // A file system without space for it has room for a part.
            InBackground(() => Share.RemoveAsync(draft));
            throw;
        }
    }

    /// <returns>False when the fence lets nothing through.</returns>
    async Task<bool> WriteJournalAsync()
    {
        await writing.WaitAsync();
        try
        {
            return await Journal.AppendAsync(Fence);
        }
        finally
        {
            writing.Release();
        }
    }

    /// <summary>First ours, so that no third one takes a lower epoch for the highest; then the others' go.</summary>
    async Task OpenWorkshopAsync(IReadOnlyList<ulong> former)
    {
        if (!Fence.MayWrite())
        {
            throw Refusal.NotLeader("the lease was lost before the pool was taken over");
        }
        await Share.MakeFolderAsync(DomainFiles.Workshops);
        await SpaceReserve.AdjustAsync(Share);
        await Share.MakeFolderAsync(DomainFiles.Uses);
        await Share.MakeFolderAsync(Workshop);
        await SetAsync(Settings with { Pool = Settings.Pool with { Epoch = Fence.Epoch } });
        foreach (var epoch in former)
        {
            foreach (var wiped in (await Share.ListAsync(DomainFiles.Workshop(epoch)) ?? []).Where(entry => entry.Name.StartsWith(FileWiping.Prefix, StringComparison.Ordinal)))
            {
                // What was to be wiped is not just removed: the journal has it, and its rule goes on.
                await MoveAsync($"{DomainFiles.Workshop(epoch)}/{wiped.Name}", $"{Workshop}/{wiped.Name}", "the pool was not taken over");
            }
            // A step of that SPM that lands meanwhile has landed before the volumes are read, or does not any more.
            await Share.RemoveAsync(DomainFiles.Workshop(epoch));
        }
        var uses = new VolumeUses(Share);
        foreach (var over in (await uses.AllAsync()).Where(user => user.Use == VolumeUse.Work))
        {
            // Of a former SPM: nobody else works on volumes.
            await uses.RemoveAsync(over);
        }
    }

    sealed class Turn(SemaphoreSlim turns) : IDisposable
    {
        public void Dispose() => turns.Release();
    }

    public static async Task<IReadOnlyList<ulong>> FormerAsync(IShare share) =>
        [.. (await share.ListAsync(DomainFiles.Workshops) ?? []).Select(entry => ulong.TryParse(entry.Name, System.Globalization.NumberStyles.None, System.Globalization.CultureInfo.InvariantCulture, out var epoch) ? epoch : 0).Where(epoch => epoch > 0)];
}
