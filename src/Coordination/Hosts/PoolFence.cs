using OvirtSpm.LvmMetadata;

namespace OvirtSpm.Coordination.Hosts;

/// <summary>S1: the epoch and deadline of one SPM term. Every metadata write is checked against it before it is issued.</summary>
/// <remarks>
/// Each check reads the deadline anew, on a clock that includes suspend. A closed fence never reopens. The margin covers the time between
/// the check and the write reaching the device. Checking and issuing are atomic: when <see cref="Close"/> returns, every admitted write has
/// been submitted to the device.
/// </remarks>
/// <param name="confirm">R25: rereads the lease's owner from the storage.</param>
public sealed class PoolFence(
    ulong epoch, Func<TimeSpan, bool> deadlineHolds, TimeSpan margin, TimeProvider clock, Func<ValueTask<ConfirmOutcome>>? confirm = null) : IWriteGuard
{
    readonly Lock issuing = new();
    readonly Dictionary<long, long> stepStarts = [];
    Func<ValueTask<bool>>? isNewest;
    long entries;
    volatile string? closedBecause;

    public ulong Epoch { get; } = epoch;

    /// <summary>R34: whether the term is open, meaning that another host may depose this SPM at any time.</summary>
    public bool IsOpen => isNewest is not null;

    /// <summary>R37: the host id of a deposed SPM that may still write; null unless this term is interim.</summary>
    public int? Deposed { get; set; }

    /// <summary>The time until the deposed SPM is proven dead, if it stays silent.</summary>
    public Func<TimeSpan> InterimLeft { get; set; } = () => TimeSpan.Zero;

    /// <summary>The rest of the interim, for messages. It is rounded up so that a repeated message rarely changes.</summary>
    public string InterimOutlook => $"about {Math.Max(1, Math.Ceiling(InterimLeft().TotalSeconds / 10)) * 10:0} s more if it stays silent";

    /// <summary>Why nothing may be written any more; null while the term lasts.</summary>
    public string? ClosedBecause => closedBecause;

    // R2, R1: check the deadline directly. A flag set by a timer could be stale, because the timer may not have fired yet.
    public bool MayWrite() => closedBecause is null && deadlineHolds(margin);

    public ValueTask? Issue(Func<ValueTask> write)
    {
        lock (issuing)
        {
            return MayWrite() ? write() : null;
        }
    }

    public void Close(string why)
    {
        lock (issuing)
        {
            closedBecause ??= why;
        }
    }

    /// <summary>
    /// R25, R34: confirms ownership from the storage. An open term reads the term sector instead of the lease, because a successor writes
    /// that sector before it reads the metadata.
    /// </summary>
    public ValueTask<string?> ConfirmAsync() => IsOpen && closedBecause is null ? ConfirmTermAsync() : ConfirmLeaseAsync();

    public async ValueTask<string?> ConfirmLeaseAsync()
    {
        if (closedBecause is { } closed)
        {
            // A stalled commit from an earlier term must not touch the next term's lease.
            return closed;
        }
        switch (confirm is null ? ConfirmOutcome.Ours : await confirm())
        {
            case ConfirmOutcome.NotOurs:
                Close("the LUN records a different owner for the SPM lease or the host id");
                return closedBecause;
            case ConfirmOutcome.Unknown:
                return "the SPM lease could not be reread; nothing was changed";
            default:
                return null;
        }
    }

    public async ValueTask<string?> ConfirmTermAsync()
    {
        try
        {
            if (isNewest is null || await isNewest())
            {
                return null;
            }
            Close("another host has deposed this one");
            return closedBecause;
        }
        catch (IOException failed)
        {
            return $"the term sector could not be read: {failed.Message}";
        }
    }

    /// <summary>R34: verifies that no successor has committed, so that this SPM's cached state is current.</summary>
    /// <exception cref="Refusal">This SPM was deposed, or the term sector cannot be read.</exception>
    public async Task RequireTermAsync()
    {
        if (await ConfirmTermAsync() is { } why)
        {
            throw Refusal.NotLeader($"this host cannot act as SPM: {why}. Try again.");
        }
    }

    /// <param name="namesThisTerm">Reads the term sector and returns whether it still has this epoch.</param>
    public void Open(Func<ValueTask<bool>> namesThisTerm) => isNewest = namesThisTerm;

    /// <summary>R37: an interim SPM changes nothing that its predecessor could still be changing.</summary>
    /// <exception cref="Refusal">This term is interim.</exception>
    public void RefuseInterim()
    {
        if (Deposed is { } host)
        {
            throw Refusal.NotLeader($"the SPM is interim until its predecessor, host id {host}, has stepped down or is proven dead "
                + $"({InterimOutlook}). It only extends thin volumes and fences hosts; nothing was changed.")
                .Because(FailoverReasons.Interim);
        }
    }

    /// <summary>Starts timing one step of the pool's writer. Dispose the result when the step completes.</summary>
    public Entry Enter()
    {
        lock (stepStarts)
        {
            stepStarts.Add(++entries, clock.GetTimestamp());
            return new Entry(this, entries);
        }
    }

    /// <summary>R27: the age of the oldest unfinished step, or zero if there is none.</summary>
    public TimeSpan OldestStepAge
    {
        get
        {
            lock (stepStarts)
            {
                return stepStarts.Count == 0 ? TimeSpan.Zero : clock.GetElapsedTime(stepStarts.Values.Min());
            }
        }
    }

    void Leave(long entry)
    {
        lock (stepStarts)
        {
            stepStarts.Remove(entry);
        }
    }

    public readonly struct Entry(PoolFence fence, long number) : IDisposable
    {
        public void Dispose() => fence.Leave(number);
    }
}
