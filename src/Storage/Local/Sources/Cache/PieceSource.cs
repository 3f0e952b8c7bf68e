namespace OvirtSpm.Storage.Local.Sources.Cache;

/// <summary>The template where it comes from: opened when somebody needs it, and again after it failed.</summary>
/// <param name="edition">What is here already is of this one; null: anything goes.</param>
sealed class PieceSource(Func<CancellationToken, Task<ITemplateSource>> open, Func<string?> edition, TimeProvider clock) : IAsyncDisposable
{
    /// <summary>A server that is gone is not asked by every request that a guest has waiting.</summary>
    static readonly TimeSpan OpenInterval = TimeSpan.FromSeconds(1);

    readonly SemaphoreSlim turn = new(1);
    Opened? current;
    (long At, Refusal Why)? refused;

    /// <exception cref="Refusal">It cannot be reached, cannot be read there, or is another one by now.</exception>
    public async Task<T> AskAsync<T>(Func<ITemplatePieces, CancellationToken, Task<T>> ask, CancellationToken stop)
    {
        var opened = await TakeAsync(stop);
        var isOver = false;
        try
        {
            return await ask(opened.Pieces, stop);
        }
        catch (Exception failed) when (failed is Refusal or IOException)
        {
            // The connection may be gone: whoever asks next begins anew, those who still wait for answers get them.
            isOver = true;
            throw failed as Refusal ?? Refusal.Unavailable(failed.Message);
        }
        finally
        {
            await opened.LeaveAsync(isOver);
        }
    }

    /// <summary>It is not needed for now.</summary>
    public async ValueTask DisposeAsync()
    {
        await turn.WaitAsync();
        try
        {
            if (current is { } opened && opened.TryEnter())
            {
                await opened.LeaveAsync(isOver: true);
            }
            current = null;
        }
        finally
        {
            turn.Release();
        }
    }

    async Task<Opened> TakeAsync(CancellationToken stop)
    {
        await turn.WaitAsync(stop);
        try
        {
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
        finally
        {
            turn.Release();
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

    /// <summary>Closed when it is over and the last who asked it has gone.</summary>
    sealed class Opened(ITemplateSource source, ITemplatePieces pieces)
    {
        readonly Lock gate = new();
        int users;
        bool isOver;

        public ITemplatePieces Pieces => pieces;

        /// <returns>False: nobody begins to ask it any more.</returns>
        public bool TryEnter()
        {
            lock (gate)
            {
                users += isOver ? 0 : 1;
                return !isOver;
            }
        }

        public async Task LeaveAsync(bool isOver)
        {
            lock (gate)
            {
                this.isOver |= isOver;
                if (--users > 0 || !this.isOver)
                {
                    return;
                }
            }
            await source.DisposeAsync();
        }
    }
}
