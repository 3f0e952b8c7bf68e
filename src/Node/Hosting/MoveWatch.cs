namespace OvirtSpm.Node.Hosting;

/// <summary>R23: ends the renewals of a node when somebody moves the special volumes, with pvmove for example.</summary>
/// <remarks>
/// This process knows where they were when it started. Once they lie elsewhere, that place belongs to the next volume that grows, and a
/// renewal would land in a guest's disk. What the other hosts write, such as the loss of an entry in our activation map, is not seen any more
/// either. So the node has to end; its next life finds the new place.
/// </remarks>
/// <param name="isLeading">An SPM reads the headers every second, and its term ends when extents have moved (R22): it need not look here, too.</param>
sealed class MoveWatch(Membership membership, IHostedPool volumes, TimeProvider clock, Func<bool> isLeading)
{
    string? moved;

    /// <exception cref="Refusal">They lie elsewhere.</exception>
    public async Task RefuseMovedAsync()
    {
        if ((moved ??= await LookAsync()) is not null)
        {
            throw Refusal.Damaged($"{membership.Ground.Path}: {moved}. This node is stopping and writes nothing more to the old location. "
                + "Once that is resolved, start the node: it finds the new location, and its guests continue.");
        }
    }

    /// <summary>Renews until that ends, or until the volumes lie elsewhere: then nothing more may be written.</summary>
    public async Task<LeaseLost> RenewAsync(LeaseKeeper keeper, CancellationTokenSource renewing)
    {
        var ended = keeper.RunAsync(renewing.Token);
        while (true)
        {
            // Twice for each renewal. Storage that does not answer must not hide that the host id is lost.
            var look = isLeading() ? Task.FromResult<string?>(null) : LookAsync();
            if (await Task.WhenAny(ended, look) == ended)
            {
                return await ended;
            }
            if ((moved = await look) is not null)
            {
                renewing.Cancel();
                return new LeaseLost(LeaseLostReason.Moved, moved);
            }
            await Task.WhenAny(ended, Pause.ForAsync(membership.Ground.Timing.IoTimeout, clock, renewing.Token));
            if (ended.IsCompleted || renewing.IsCancellationRequested)
            {
                return await ended;
            }
        }
    }

    async Task<string?> LookAsync()
    {
        try
        {
            return await volumes.LookForMoveAsync();
        }
        catch (IOException)
        {
            // Renewals judge the storage.
            return null;
        }
    }
}
