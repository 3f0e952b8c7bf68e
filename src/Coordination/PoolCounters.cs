namespace OvirtSpm.Coordination;

/// <summary>Counts the activity of the pool's writer, for status, metrics and the demo's summary.</summary>
sealed class PoolCounters
{
    long commits, requests, foreignWrites, staleWrites, guestBytes;

    public long Commits => Interlocked.Read(ref commits);

    public long Requests => Interlocked.Read(ref requests);

    public long ForeignWrites => Interlocked.Read(ref foreignWrites);

    /// <summary>R6: stale writes of a former SPM that were found and replaced from memory.</summary>
    public long StaleWrites => Interlocked.Read(ref staleWrites);

    /// <summary>
    /// Called after each acknowledged commit with its number of requests, and the time from dequeuing them until the commit was durable.
    /// </summary>
    public Action<int, TimeSpan>? OnCommit { get; init; }

    public Action? OnForeignWrite { get; init; }

    /// <summary>Called with a description of each stale write that is found.</summary>
    public Action<string>? OnStaleWrite { get; init; }

    /// <summary>Called when the outcome of a commit is unknown (R1).</summary>
    public Action? OnUnknown { get; init; }

    /// <summary>Called with the outcome of each extend: <c>done</c>, or the refusal's code.</summary>
    public Action<string>? OnExtend { get; init; }

    public Action<ExtendVolumeRequest, Refusal>? OnExtendRefused { get; init; }

    public Action? OnTakeover { get; init; }

    /// <summary>Called after a fence agent has run, with whether the host is fenced and a description of the result.</summary>
    public Action<bool, string>? OnFence { get; init; }

    /// <summary>Lets the node record the loss of the host first.</summary>
    public Action? BeforeFenceEvent { get; set; }

    /// <summary>The provisioned space when the status was last read. Summing it up for each commit would delay the extends.</summary>
    public long PromisedBytes { get; set; } = long.MaxValue;

    /// <summary>
    /// Called after each commit and each scrub with the group, the bytes allocated to guests so far, and <see cref="PromisedBytes"/>.
    /// </summary>
    public Action<VolumeGroup, long, long>? OnGroup { get; init; }

    public void Committed(int requestCount, TimeSpan duration)
    {
        Interlocked.Increment(ref commits);
        Interlocked.Add(ref requests, requestCount);
        OnCommit?.Invoke(requestCount, duration);
    }

    public void ForeignWrite()
    {
        Interlocked.Increment(ref foreignWrites);
        OnForeignWrite?.Invoke();
    }

    public void StaleWrite(string found)
    {
        Interlocked.Increment(ref staleWrites);
        OnStaleWrite?.Invoke(found);
    }

    public void Unknown() => OnUnknown?.Invoke();

    public void Extended(string outcome) => OnExtend?.Invoke(outcome);

    public void Refused(ExtendVolumeRequest request, Refusal why)
    {
        // A host greets the SPM, and a starting node warms up, with an extend of the empty UUID.
        if (request.Volume != $"{Guid.Empty}")
        {
            Extended(why.Code.ToString().ToLowerInvariant());
            OnExtendRefused?.Invoke(request, why);
        }
    }

    public void ReportGroup(VolumeGroup group) => OnGroup?.Invoke(group, Interlocked.Read(ref guestBytes), PromisedBytes);

    public void AllocatedToGuest(long bytes) => Interlocked.Add(ref guestBytes, bytes);

    public void Fenced(bool succeeded, string what)
    {
        BeforeFenceEvent?.Invoke();
        OnFence?.Invoke(succeeded, what);
    }

    public void TookOver() => OnTakeover?.Invoke();
}
