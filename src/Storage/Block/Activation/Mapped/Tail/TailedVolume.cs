using OvirtSpm.Linux.Maps;

namespace OvirtSpm.Storage.Block.Activation.Mapped.Tail;

/// <summary>A mapped volume that holds writes beyond its end until it has been extended.</summary>
/// <remarks>
/// The kernel performs all guest I/O; this class polls for held requests, requests extends, and releases them. If the process is killed,
/// requests stay held until the node restarts or the guard fails them. After a clean shutdown, a write beyond the end fails with ENOSPC;
/// only a volume in standby (G4) keeps holding requests.
/// </remarks>
internal sealed partial class TailedVolume : IMappedVolume
{
    /// <summary>How long shutdown waits for the guest's I/O in flight. Unresponsive storage must not keep the node from exiting.</summary>
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The interval between checks for a hold that another program has resumed.</summary>
    private static readonly TimeSpan HoldAgainAfter = TimeSpan.FromSeconds(1);

    /// <summary>For how long after an extend the guest may be writing close to the end of the volume.</summary>
    private static readonly TimeSpan GrowsFor = TimeSpan.FromSeconds(10);

    /// <summary>How long stray reads fail at each poll: a device scan issues several in a row.</summary>
    private static readonly TimeSpan FailStraysFor = TimeSpan.FromSeconds(5);

    /// <summary>How long it may take QEMU to report the writes that a drop has failed.</summary>
    private static readonly TimeSpan DropIsReportedWithin = TimeSpan.FromSeconds(5);

    private readonly IDeviceMapper _mapper;
    private readonly MappedVolume _volume;
    private readonly TailStack _stack;
    private readonly TailOptions _options;
    private readonly TimeProvider _clock;
    private readonly SemaphoreSlim _changing = new(1);
    private readonly CancellationTokenSource _stop = new();
    private readonly TailPoller _poller;
    private volatile Task _stepping;
    private long? _reshapingSince, _waitingSince, _writingSince, _straySince;
    private bool _isAsking, _poolFull;
    private long _heldAgain, _droppedAt = long.MinValue;
    private long? _grownAt;
    private InFlight _waiting;
    private volatile bool _closed;
    private string _lastWarning = "";

    /// <summary>The latest cut-off. While it waits for the storage, it holds <see cref="_changing"/>.</summary>
    private readonly SharedRun<Task> _cutting = new();

    public TailedVolume(
        IDeviceMapper mapper, MappedVolume volume, TailStack stack, string path, TailOptions options, TailPoller poller, TimeProvider clock)
    {
        (_mapper, _volume, _stack, SocketPath, _options, _clock) = (mapper, volume, stack, path, options, clock);
        _poller = poller;
        _stepping = StepAsync();
        poller.Add(this);
    }

    /// <summary>The path of the guest's map.</summary>
    public string SocketPath { get; }

    public SegmentTable Table => _volume.Table;

    public long AllocatedBytes => _stack.IsStandby ? _volume.AllocatedBytes : _stack.EndBytes;

    public long ReserveBytes => _stack.ReserveBytes;

    public long SizeBytes => _volume.SizeBytes;

    public bool IsClosed => _closed;

    public int HeldWrites => (int)(_waiting.Writes + (_stack.IsStandby ? _waiting.Reads : 0));

    public bool IsOutOfSpace => _stack is { IsDropped: true, IsReadOnly: false, ReserveBytes: > 0 } && _stack.EndBytes < _stack.SizeBytes;

    public bool OutlivesNode => true;

    public async Task<GrowOutcome> GrowAsync(SegmentTable next)
    {
        // Extend the volume's own map first, because the maps above it may refer only to space that it covers (R12).
        var outcome = await _volume.GrowAsync(next);
        if (outcome is not GrowOutcome.Grown grown)
        {
            return outcome;
        }
        await LockedAsync(() =>
        {
            if (_closed)
            {
                return;
            }
            _grownAt = _clock.GetTimestamp();
            _stack.Grown(grown.AllocatedBytes);
            if (_stack is { EndsGuest: true, IsShaped: false } && _reshapingSince is null)
            {
                // Reshape synchronously: a paused guest is resumed as soon as this returns, and would hit the old end again.
                _stack.Reshape();
            }
        });
        return new GrowOutcome.Grown(_stack.EndBytes);
    }

    public async Task<bool> RelocateAsync(SegmentTable next)
    {
        // The maps above the volume's own may refer only to space that it covers, so they are shortened first (R51).
        var fits = next.AllocatedBytes >= _volume.AllocatedBytes;
        await BetweenReshapesAsync(() => fits |= _stack.TryShorten(next.AllocatedBytes) || _stack.IsReadOnly);
        return fits && await _volume.RelocateAsync(next);
    }

    public async Task SetAccessAsync(bool readOnly, long maximumBytes)
    {
        await _volume.SetAccessAsync(readOnly, maximumBytes);
        await BetweenReshapesAsync(() => _stack.SetAccess(readOnly, maximumBytes));
    }

    public async Task<bool> StandByAsync(Func<Task<SegmentTable>> current, bool holdsReads)
    {
        await BetweenReshapesAsync(() => _stack.StandBy(holdsReads));
        return true;
    }

    public bool IsAt(string path) => path == SocketPath || path == _volume.SocketPath;

    public bool HasJustDroppedWrites =>
        Volatile.Read(ref _droppedAt) is not long.MinValue and var at && _clock.GetElapsedTime(at) < DropIsReportedWithin;

    public Task<IReadOnlyList<string>> UsersAsync(TimeSpan timeout) =>
        MappedVolume.UsersAsync(_mapper, TailLayers.GuestOf(_volume.Identity).Uuid, timeout, _clock);

    public async Task<DeactivateOutcome> DeactivateAsync(TimeSpan limit)
    {
        if (_cutting.Last is { IsCompleted: false } waiting)
        {
            return new DeactivateOutcome.StillWriting(1, waiting);
        }
        var removed = false;
        await LockedAsync(() =>
        {
            try
            {
                _closed = removed = TailRemoval.TryRemove(_mapper, _volume.Identity) || _closed;
            }
            catch (RemovalStuckException)
            {
                _closed = true;
                throw;
            }
        });
        if (!removed)
        {
            return new DeactivateOutcome.Open();
        }
        await EndAsync();
        return await _volume.DeactivateAsync(limit);
    }

    public async Task<DeactivateOutcome> CutOffAsync(TimeSpan limit)
    {
        _closed = true;
        var cut = _cutting.Join(() => Task.Run(async () =>
        {
            await EndAsync();
            await LockedAsync(() => TailStack.CutOff(_mapper, _volume.Identity.Uuid));
        }));
        var own = await _volume.CutOffAsync(limit);
        try
        {
            await cut.WaitAsync(limit, _clock);
            return own;
        }
        catch (Exception late) when (late is TimeoutException or IOException)
        {
            return new DeactivateOutcome.StillWriting(1, Task.WhenAll(cut, (own as DeactivateOutcome.StillWriting)?.AllReturned ?? Task.CompletedTask));
        }
    }

    /// <summary>
    /// R31: stops holding requests at shutdown, because nothing would release them afterwards. A standby hold (G4) stays.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        await EndAsync();
        if (_closed)
        {
            return;
        }
        try
        {
            await LockedAsync(() =>
            {
                _stack.Drop();
                if (!_stack.IsShaped)
                {
                    _stack.Reshape();
                }
            }).WaitAsync(ShutdownTimeout, _clock);
        }
        catch (Exception failed) when (failed is IOException or TimeoutException)
        {
            _options.Log.Warn($"volume {_volume.Identity.Volume}: the tail device past its end could not be reset: {failed.Message}");
        }
    }

    private async Task BetweenReshapesAsync(Action change)
    {
        for (var isDone = false; !isDone; await Task.Delay(isDone ? TimeSpan.Zero : TailPoller.Interval, _clock))
        {
            await LockedAsync(() =>
            {
                isDone = _reshapingSince is null;
                if (isDone && !_closed)
                {
                    change();
                }
            });
        }
    }

    private async Task EndAsync()
    {
        _stop.Cancel();
        _poller.Remove(this);
        await _stepping;
    }

    private void Step()
    {
        if (_closed || _stop.IsCancellationRequested)
        {
            return;
        }
        var now = _clock.GetTimestamp();
        if (_clock.GetElapsedTime(_heldAgain, now) >= HoldAgainAfter)
        {
            _heldAgain = now;
            _straySince = _stack.HasStrayOpener() ? _straySince ?? now : null;
            if (_stack.HoldAgain())
            {
                _options.Log.Warn($"volume {_volume.Identity.Volume}: another program released the held writes; "
                    + "writes past the end are being held again");
            }
        }
        _waiting = _stack.Waiting;
        if (_waiting.IsNone)
        {
            Ended("grown");
            FailStrayReads(now);
        }
        else if (_waitingSince is null)
        {
            (_waitingSince, _poolFull) = (now, false);
        }
        // R47: a stray read must not use up the time that a later write may wait.
        _writingSince = _waiting.Writes > 0 ? _writingSince ?? now : null;
        var state = new TailState(
            _waiting, _clock.GetElapsedTime(_writingSince ?? _waitingSince ?? now, now), _stack.IsShaped, _stack.IsDropped,
            _reshapingSince is { } begun ? _clock.GetElapsedTime(begun, now) : null, _isAsking, _poolFull);
        switch (_stack.IsStandby ? state.NextInStandby(_options.HoldLimit, _stack.HoldsReads) : state.Next(_options.HoldLimit))
        {
            case TailStep.Ask:
                _isAsking = true;
                _ = AskAsync();
                break;
            case TailStep.Reshape:
                Reshape();
                break;
            case TailStep.Drop:
                _options.Log.Error($"volume {_volume.Identity.Volume}: "
                    + $"{(_poolFull ? "the pool is full" : $"no space was allocated within {state.WaitedFor.TotalSeconds:0.#} s")}; "
                    + "guest writes past the end fail");
                Volatile.Write(ref _droppedAt, _clock.GetTimestamp());
                _stack.Drop();
                Ended(_poolFull ? "full" : "limit");
                break;
            case TailStep.FailStray:
                _options.Log.Warn($"volume {_volume.Identity.Volume}: requests that waited for a migration timed out, and fail");
                _stack.Fail();
                Ended("limit");
                break;
            case TailStep.FailReads when _stack.IsStandby || !IsGrowing(now) || state.WaitedFor >= _options.HoldLimit:
                _stack.Fail();
                WarnOnce("a program read past the end, where nothing has been written; the read fails");
                break;
        }
    }

    /// <summary>
    /// R47: fails the reads of a program that has opened the hold directly. Skipped in standby, where the guest's first request may arrive
    /// at any moment and must not fail (G4).
    /// </summary>
    private void FailStrayReads(long now)
    {
        if (_straySince is not { } since || _stack.IsStandby)
        {
            return;
        }
        var waited = _clock.GetElapsedTime(since, now);
        if (waited > FailStraysFor + _options.HoldLimit || !_stack.HasStrayOpener())
        {
            _straySince = null;
        }
        else if (waited >= _options.HoldLimit || (waited <= FailStraysFor && !IsGrowing(now)))
        {
            _stack.Fail();
        }
    }

    /// <summary>A write that arrives while reads are being failed fails too, so the reads of a growing volume have to wait.</summary>
    private bool IsGrowing(long now) => _grownAt is { } at && _clock.GetElapsedTime(at, now) < GrowsFor;

    /// <summary>
    /// Resumes the guest's map in the background, outside the lock: a write that is held meanwhile blocks the resume, so the loop must be
    /// able to release it.
    /// </summary>
    private void Reshape()
    {
        var to = _stack.BeginReshape();
        _reshapingSince = _clock.GetTimestamp();
        _ = Task.Run(async () =>
        {
            try
            {
                _stack.Resume();
                await LockedAsync(() =>
                {
                    _reshapingSince = null;
                    _stack.Reshaped(to);
                });
            }
            catch (IOException failed)
            {
                // The maps are unchanged, and the next poll retries.
                WarnOnce(failed.Message);
                await LockedAsync(() => _reshapingSince = null);
            }
        });
    }

    private void Ended(string how)
    {
        if (_waitingSince is { } since)
        {
            _options.Metrics?.Held(_clock.GetElapsedTime(since), how);
        }
        _waitingSince = _writingSince = null;
    }

    private void WarnOnce(string problem)
    {
        if (_lastWarning != problem)
        {
            _options.Log.Warn($"volume {_volume.Identity.Volume}, tail device: {_lastWarning = problem}");
        }
    }

    private async Task AskAsync()
    {
        var answer = GrowthAnswer.Later;
        try
        {
            var wanted = Math.Min(SizeBytes, _stack.EndBytes + Math.Max(TailTable.SectorBytes, _stack.ReserveBytes));
            answer = await _options.Growth.AskAsync(wanted, _stop.Token).WaitAsync(_options.HoldLimit, _clock, _stop.Token);
            if (answer == GrowthAnswer.Later)
            {
                await Task.Delay(_options.RetryDelay, _clock, _stop.Token);
            }
        }
        catch (Exception failed)
        {
            Defects.Note(failed, "an extend for held writes");
            // The requests stay held until the hold limit. The implementation of the port logs its own failures.
        }
        (_poolFull, _isAsking) = (answer == GrowthAnswer.PoolFull, false);
    }

    private async Task LockedAsync(Action change)
    {
        using var turn = await _changing.EnterAsync();
        // Device-mapper calls can block.
        await Task.Run(change);
    }
}
