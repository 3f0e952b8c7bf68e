namespace OvirtSpm.VolumeOps;

/// <summary>S5, R24: executes a repeated request only once. Its caller gets the outcome from this SPM or a successor.</summary>
/// <remarks>
/// A request that took effect is found in the journal, and a duplicate of a running one awaits the same task. The latest definitive
/// refusals of this term are cached, so that a duplicate cannot take effect after the caller saw a refusal. An id that was never answered
/// counts as new. A request without an id is executed each time, and relies on absolute sizes and client-chosen UUIDs.
/// </remarks>
sealed class RequestDeduplicator(IRequestLog journal)
{
    const int RememberedRefusals = 1024;

    readonly Lock gate = new();
    readonly Dictionary<RequestId, Task> underWay = [];
    readonly Dictionary<RequestId, Refusal> refused = [];
    readonly Queue<RequestId> refusedOrder = [];

    /// <param name="text">The request id as the client sent it; null for none.</param>
    /// <param name="again">Builds the reply to an already executed request from the volume's current state.</param>
    /// <param name="kind">Null for a change that is not journaled as an operation.</param>
    /// <param name="keepsRefusal">False if the request may be retried under its id after a refusal.</param>
    /// <exception cref="Refusal">The request was refused or rolled back, or its outcome is not known.</exception>
    public async Task<T> AskAsync<T>(
        string? text, OperationKind? kind, Func<RequestId?, Task<T>> act, Func<Guid, Task<T>> again, bool keepsRefusal = true)
    {
        if (text is null)
        {
            return await act(null);
        }
        if (!RequestId.TryParse(text, out var id))
        {
            throw Malformed();
        }
        Task<T> mine;
        lock (gate)
        {
            if (underWay.TryGetValue(id, out var other))
            {
                mine = other as Task<T> ?? throw OtherKind(id);
            }
            else if (refused.TryGetValue(id, out var before))
            {
                throw new Refusal(before.Code, before.Message) { Reason = before.Reason };
            }
            else
            {
                underWay[id] = mine = OnceAsync(id, kind, act, again, keepsRefusal);
            }
        }
        return await mine;
    }

    /// <summary>Whether a refusal shows that its request will not take effect.</summary>
    public static bool IsDefinitive(Refusal refusal) =>
        refusal.Code is RefusalCode.Conflict or RefusalCode.NoSpace or RefusalCode.NotFound or RefusalCode.Invalid;

    public bool IsRunning(RequestId id)
    {
        lock (gate)
        {
            return underWay.ContainsKey(id);
        }
    }

    async Task<T> OnceAsync<T>(
        RequestId id, OperationKind? kind, Func<RequestId?, Task<T>> act, Func<Guid, Task<T>> again, bool keepsRefusal)
    {
        await Task.Yield(); // run outside the lock, after this task is registered
        try
        {
            return journal.Find(id) switch
            {
                { Answer: { } answer } when !IsKind(answer.Kind, kind) => throw OtherKind(id),
                { Answer: { Outcome: OperationOutcome.Done } done } => await again(done.Volume),
                { Answer: not null } => throw Refusal.Conflict(
                    $"request {id} had no effect: its SPM stopped while it was running, and it was fully rolled back. " +
                    "Try again with a new id.").Because(FailoverReasons.RolledBack),
                { IsOpen: true } => throw Refusal.Unavailable(
                    $"request {id} was running when its SPM stopped, and the current SPM is completing it or rolling it back. " +
                    "Try again in a few seconds; 'spm journal show' shows what it is waiting for.").Because(FailoverReasons.SpmLost),
                { IsForgotten: true } => throw TooOld(id),
                _ => await act(id),
            };
        }
        catch (Refusal refusal) when (keepsRefusal && IsDefinitive(refusal))
        {
            Remember(id, refusal);
            throw;
        }
        finally
        {
            lock (gate)
            {
                underWay.Remove(id);
            }
        }
    }

    void Remember(RequestId id, Refusal refusal)
    {
        lock (gate)
        {
            refused[id] = refusal;
            refusedOrder.Enqueue(id);
            while (refusedOrder.Count > RememberedRefusals)
            {
                refused.Remove(refusedOrder.Dequeue());
            }
        }
    }

    static bool IsKind(OperationKind done, OperationKind? asked) =>
        done == asked || (done, asked) is (OperationKind.ExtendRaw, OperationKind.Extend) or (OperationKind.RemoveWiped, OperationKind.Remove);

    public static Refusal Malformed() => Refusal.Invalid(
        "the request id is malformed: expected HOST.LIFE.NUMBER, e.g. 3.0f8fad5bd9cb469fa16570867728950e.17. Omit it, or fix the client.");

    public static Refusal TooOld(RequestId id) =>
        Refusal.Conflict($"request {id} is too old: its outcome is no longer stored. Check the volume, then use a new id.");

    public static Refusal OtherKind(RequestId id) =>
        Refusal.Invalid($"request id {id} was already used for another request. Use a new id.");
}
