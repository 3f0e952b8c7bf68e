using OvirtSpm.Coordination;

namespace OvirtSpm.Storage.Local.Sources.Cache;

/// <summary>The connection to a template's source. It is opened on demand, and reopened after a failure.</summary>
/// <param name="edition">Returns the version of the cached pieces, which the source must match; null accepts any version.</param>
sealed class PieceSource(Func<CancellationToken, Task<ITemplateSource>> open, Func<string?> edition, TimeProvider clock) : IAsyncDisposable
{
    /// <summary>How long a failure to connect is cached, so that each queued guest request does not retry an unreachable server.</summary>
    static readonly TimeSpan OpenInterval = TimeSpan.FromSeconds(1);

    readonly SemaphoreSlim openGate = new(1);
    Opened? current;
    (long At, Refusal Why)? refused;

    /// <exception cref="Refusal">The source is unreachable or unreadable, or its contents have changed.</exception>
    public async Task<T> AskAsync<T>(Func<ITemplatePieces, CancellationToken, Task<T>> ask, CancellationToken stop)
    {
        var opened = await TakeAsync(stop);
        var isRetired = false;
        try
        {
            return await ask(opened.Pieces, stop);
        }
        catch (Exception failed) when (failed is Refusal or IOException)
        {
            // The connection may be broken. New requests reconnect, while those in flight finish on the old one.
            isRetired = true;
            throw failed as Refusal ?? Refusal.Unavailable(failed.Message);
        }
        finally
        {
            await opened.LeaveAsync(isRetired);
        }
    }

    /// <summary>Closes the connection. A later request reopens it.</summary>
    public async ValueTask DisposeAsync()
    {
        using var turn = await openGate.EnterAsync();
        if (current is { } opened && opened.TryEnter())
        {
            await opened.LeaveAsync(isRetired: true);
        }
        current = null;
    }

    async Task<Opened> TakeAsync(CancellationToken stop)
    {
        using var turn = await openGate.EnterAsync(stop);
        if (current is { } there && there.TryEnter())
        {
            return there;
        }
        if (refused is var (at, why) && clock.GetElapsedTime(at) < OpenInterval)
        {
            throw why;
        }
        try
        {
            (current, refused) = (await OpenAsync(stop), null);
            current.TryEnter();
            return current;
        }
        catch (Exception failed) when (failed is Refusal or IOException or UnauthorizedAccessException)
        {
            var refusal = failed as Refusal ?? Refusal.Unavailable(failed.Message);
            refused = (clock.GetTimestamp(), refusal);
            throw refusal;
        }
    }

    async Task<Opened> OpenAsync(CancellationToken stop)
    {
        var source = await open(stop);
        if (source.Pieces is { } pieces && (edition() is not { } wanted || pieces.Edition is not { } found || found == wanted))
        {
            return new Opened(source, pieces);
        }
        await using (source)
        {
            throw source.Pieces is null
                ? Refusal.Unsupported("the template's source does not support random access: fetch it first with 'spm template fetch'.")
                : Refusal.Conflict($"the template at this address has changed ({source.Pieces.Edition}, not {edition()}). "
                    + "The two versions cannot be mixed: restore the original.");
        }
    }

    /// <summary>A reference-counted connection, which closes once it is retired and its last request has finished.</summary>
    sealed class Opened(ITemplateSource source, ITemplatePieces pieces)
    {
        readonly Lock gate = new();
        int users;
        bool isRetired;

        public ITemplatePieces Pieces => pieces;

        /// <returns>False if the connection is retired and accepts no new requests.</returns>
        public bool TryEnter()
        {
            lock (gate)
            {
                users += isRetired ? 0 : 1;
                return !isRetired;
            }
        }

        public async Task LeaveAsync(bool isRetired)
        {
            lock (gate)
            {
                this.isRetired |= isRetired;
                if (--users > 0 || !this.isRetired)
                {
                    return;
                }
            }
            await source.DisposeAsync();
        }
    }
}
