namespace OvirtSpm.Workflows.Backups;

/// <summary>H35: the claim of a restore in place. A node holds it as a task, until this command closes its request or dies.</summary>
sealed class RestoreClaim(WorkflowContext context, string url, string guest) : IAsyncDisposable
{
    readonly NodeClient node = context.Connect(url, Timeout.InfiniteTimeSpan);
    readonly CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(context.Stop);
    Task watch = Task.CompletedTask;

    /// <summary>Null if the guest's record cannot have claims.</summary>
    public Guid? Attempt { get; private set; }

    /// <summary>The restore's steps get the attempt's request ids, and stop when the node's task is cancelled.</summary>
    public WorkflowContext Context => field ??= (Attempt is { } attempt ? context.ForAttempt(attempt) : context) with { Stop = stop.Token };

    /// <summary>Set this once no step can still take effect.</summary>
    public bool IsSettled { get; set; } = true;

    /// <returns>The guest as it is under the claim.</returns>
    /// <exception cref="Refusal">Another operation has the guest.</exception>
    public async Task<DefinitionReply> TakeAsync()
    {
        var (attempt, record) = (Guid.NewGuid(), await ReadAsync());
        if (record.Claims is null)
        {
            return record.Guest;
        }
        var hold = node.HoldAsync(new(attempt) { Disk = guest });
        for (; record.Claims is not null && !ClaimRules.IsHeld(record.Claims, attempt); record = await ReadAsync())
        {
            await await Task.WhenAny(hold, Task.Delay(TimeSpan.FromMilliseconds(50), context.Stop));
        }
        (Attempt, watch) = (attempt, StopAfterAsync(hold));
        return record.Guest;
    }

    /// <exception cref="Refusal">The restore has lost its claim.</exception>
    public async Task<GuestRecordReply> ReadAsync() =>
        (await node.RecordStepAsync(guest, new RecordStep.Read { Attempt = Attempt })).Record;

    public async ValueTask DisposeAsync()
    {
        // The node also releases the claim when the request closes, but the next command could be faster.
        var release = Attempt is null ? Task.CompletedTask
            : node.RecordStepAsync(guest, new RecordStep.Release(IsSettled) { Attempt = Attempt }).WaitAsync(TimeSpan.FromSeconds(10));
        await release.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await node.DisposeAsync();
        await watch;
        stop.Dispose();
    }

    async Task StopAfterAsync(Task hold)
    {
        await hold.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await stop.CancelAsync();
    }
}
