namespace OvirtSpm.Node.Hosting;

/// <summary>R23: stops a node's renewals when the special volumes are moved, as by pvmove, or reverted (R57).</summary>
/// <remarks>
/// The process uses the locations that it found at startup. After a move, those extents can be allocated to any volume, so a renewal could
/// overwrite guest data. The node would also miss the writes of other hosts, such as the clearing of its map entries. It must therefore
/// exit, and finds the new locations after a restart.
/// </remarks>
/// <param name="runRenewals">See <see cref="HostNode.RunRenewals"/>.</param>
sealed class MoveWatch(
    Membership membership, IHostedPool volumes, TimeProvider clock, Func<bool> isLeading,
    Func<Func<Task<LeaseLost>>, Task<LeaseLost>> runRenewals)
{
    readonly HaltAlarm halt = membership.ControlArea.Halt;
    string? moved;

    /// <exception cref="Refusal">The special volumes have moved.</exception>
    public async Task RefuseMovedAsync()
    {
        // The check also detects a revert, after which the node has to keep running.
        if (!halt.IsRaised && (moved ??= await CheckAsync()) is not null && !halt.IsRaised)
        {
            throw Refusal.Damaged(
                $"{membership.ControlArea.Path}: {moved}. This node is stopping and writes nothing more to the old location. "
                + "Once that is resolved, start the node: it finds the new location, and its guests continue.");
        }
    }

    /// <summary>Renews the host id until the renewals end or the special volumes move. After a move, nothing may be written.</summary>
    public async Task<LeaseLost> RenewAsync(LeaseKeeper keeper, CancellationTokenSource renewing)
    {
        var stop = renewing.Token;
        var ended = runRenewals(() => keeper.RunAsync(stop));
        while (true)
        {
            // Check every T, twice per renewal. A check that hangs must not hide the loss of the host id.
            var check = volumes.TermDetectsMoves && isLeading() ? Task.FromResult<string?>(null) : CheckAsync();
            var first = await Task.WhenAny(ended, check, halt.Raised);
            if (halt.IsRaised)
            {
                keeper.Deadline.Close();
                renewing.Cancel();
                return new LeaseLost(LeaseLostReason.Reverted, $"the storage {halt.Cause}");
            }
            if (first == ended)
            {
                return await ended;
            }
            if ((moved = await check) is not null)
            {
                renewing.Cancel();
                return new LeaseLost(LeaseLostReason.Moved, moved);
            }
            await Task.WhenAny(ended, halt.Raised, Pause.ForAsync(membership.ControlArea.Timing.IoTimeout, clock, renewing.Token));
            if (ended.IsCompleted || renewing.IsCancellationRequested)
            {
                return await ended;
            }
        }
    }

    async Task<string?> CheckAsync()
    {
        try
        {
            return await volumes.DetectMoveAsync();
        }
        catch (IOException)
        {
            // Lease renewals decide whether the storage has failed.
            return null;
        }
    }
}
