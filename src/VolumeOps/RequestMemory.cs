namespace OvirtSpm.VolumeOps;

/// <summary>R24: remembers what each request id stands for and how it ended, whichever executor ran the request.</summary>
/// <remarks>
/// <code>
/// key in the log               volume field
/// the request id               the result of a request that has an operation kind
/// RequestId.OfOperation        the result of any other request: a guest's task, a sequence of steps, a rename
/// RequestId.Note("volume")     the digest of the request to the SPM
/// RequestId.Note("disk")       the digest of the request under /v1/disks, which still has names in place of UUIDs
/// </code>
/// All are ordinary answers, so that earlier releases can read and keep them. An empty digest frees the id of a refused request.
/// </remarks>
sealed class RequestMemory(IRequestLog log)
{
    const string VolumeLevel = "volume", DiskLevel = "disk";

    readonly Lock gate = new();

    public RequestDeduplicator Deduplicator { get; } = new(log);

    /// <summary>The outcome of a request, under a key that earlier releases do not look up. Its kind has no meaning.</summary>
    public static JournalRecord.Answered NoteOf(RequestId key, Guid volume) =>
        new(key, OperationKind.Resize, volume, OperationOutcome.Done);

    /// <param name="text">The request id as the client sent it.</param>
    /// <param name="digests">The request's digest, followed by other spellings of the same request.</param>
    /// <param name="target">The volume that the request acts on, if it is known.</param>
    /// <param name="again">Builds the reply to an already executed request from its volume.</param>
    public Task<T> RunOnceAsync<T>(
        string text, IPoolRequest request, IReadOnlyList<Guid> digests, Guid target, Func<Task<T>> act, Func<Guid, Task<T>> again)
    {
        var kind = KindOf(request);
        // Snapshots and the changes without a kind accept any text as their id, and can be retried after a refusal.
        var isStrict = kind is not null && request is not (VolumeChange.CreateSnapshot or VolumeChange.Revert);
        if (!RequestId.TryParse(text, out var id))
        {
            return isStrict ? throw RequestDeduplicator.Malformed() : act();
        }
        if (IsCompared(id, request, target))
        {
            Bind(id, VolumeLevel, digests);
        }
        return Deduplicator.AskAsync(text, kind, _ => RunAsync(), again, keepsRefusal: isStrict);

        async Task<T> RunAsync()
        {
            if (FindNoted(id, text) is { } volume)
            {
                return await again(volume);
            }
            var done = kind is { } known
                ? new JournalRecord.Answered(id, known, target, OperationOutcome.Done) : NoteOf(OperationKey(text), target);
            T reply;
            try
            {
                reply = await log.RunAsync(done, act);
            }
            catch (Refusal refused) when (!isStrict && RequestDeduplicator.IsDefinitive(refused))
            {
                Release(id, text, VolumeLevel, DiskLevel);
                throw;
            }
            if (log.Find(done.Request) is { Answer: null, IsOpen: false })
            {
                log.Keep(reply is VolumeReply result && Guid.TryParse(result.Volume, out var uuid) ? done with { Volume = uuid } : done);
            }
            return reply;
        }
    }

    /// <returns>The volume of the request if it has taken effect; otherwise null.</returns>
    /// <exception cref="Refusal">The id belongs to another request, or is too old.</exception>
    public Guid? Remember(RememberRequest asked)
    {
        if (!RequestId.TryParse(asked.Request, out var id))
        {
            throw RequestDeduplicator.Malformed();
        }
        if (asked.Refused == true)
        {
            if (DigestOf(id, DiskLevel) == asked.Digest && !Deduplicator.IsRunning(id))
            {
                Release(id, asked.Request, DiskLevel);
            }
            return null;
        }
        if (DigestOf(id, DiskLevel) is null && FindDone(id, asked.Request) is not null)
        {
            // The id was used on another route. The request to the SPM will show whether it is the same.
            return null;
        }
        Bind(id, DiskLevel, [asked.Digest]);
        if (asked.Volume is { } result)
        {
            log.Keep(NoteOf(OperationKey(asked.Request), result));
        }
        return FindDone(id, asked.Request);
    }

    static OperationKind? KindOf(IPoolRequest request) => request switch
    {
        CreateVolumeRequest or ArrivalRequest or VolumeChange.CreateSnapshot or VolumeChange.Revert => OperationKind.Create,
        DeleteVolumeRequest or ForgetTemplateRequest => OperationKind.Remove,
        ExtendVolumeRequest => OperationKind.Extend,
        VolumeChange change => ImageChanges.KindOf(change),
        _ => null,
    };

    /// <summary>A guest's task for a request has this operation number, so the SPM can record it without knowing the request id.</summary>
    static RequestId OperationKey(string text) => RequestId.OfOperation(RequestId.OperationOf(RequestId.UuidOf(text)));

    bool IsCompared(RequestId id, IPoolRequest request, Guid target)
    {
        var known = log.Find(id);
        // A node that finds no disk with the name asks for the outcome of the deletion by repeating it for a random UUID.
        if (known.Answer is not null && target == Guid.Empty && request is DeleteVolumeRequest asked && Guid.TryParse(asked.Volume, out _))
        {
            return false;
        }
        // The caller of an interrupted request needs to learn that first, even if its names resolve differently by now.
        return known is not ({ IsOpen: true } or { Answer.Outcome: OperationOutcome.Undone }) || Deduplicator.IsRunning(id);
    }

    Guid? FindDone(RequestId id, string text) => FindNoted(id, text) ?? log.Find(id) switch
    {
        { Answer: { Outcome: OperationOutcome.Done } done } => done.Volume,
        { Answer: null, IsOpen: false, IsForgotten: true } => throw RequestDeduplicator.TooOld(id),
        _ => null,
    };

    /// <summary>Looks for an outcome that is not stored under the request's own id.</summary>
    Guid? FindNoted(RequestId id, string text) => log.Find(OperationKey(text)) switch
    {
        { Answer: { } noted } => noted.Volume,
        { IsForgotten: true } => throw RequestDeduplicator.TooOld(id),
        _ => null,
    };

    Guid? DigestOf(RequestId id, string level) =>
        log.Find(id.Note(level)).Answer is { } note && note.Volume != Guid.Empty ? note.Volume : null;

    /// <summary>Frees the id of a refused request for a corrected one, unless the id has had an effect or may still have one.</summary>
    void Release(RequestId id, string text, params string[] levels)
    {
        lock (gate)
        {
            if (log.Find(id) is not { Answer: null, IsOpen: false } || log.Find(OperationKey(text)).Answer is not null)
            {
                return;
            }
            foreach (var level in levels.Where(level => DigestOf(id, level) is not null))
            {
                log.Keep(NoteOf(id.Note(level), Guid.Empty));
            }
        }
    }

    /// <remarks>The digest is queued before the request runs, so it is on the storage whenever the outcome is.</remarks>
    void Bind(RequestId id, string level, IReadOnlyList<Guid> digests)
    {
        lock (gate)
        {
            if (DigestOf(id, level) is not { } bound)
            {
                log.Keep(NoteOf(id.Note(level), digests[0]));
            }
            else if (!digests.Contains(bound))
            {
                throw RequestDeduplicator.OtherKind(id);
            }
        }
    }
}
