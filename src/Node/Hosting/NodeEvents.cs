namespace OvirtSpm.Node.Hosting;

/// <summary>Serves event log queries: from the SPM's cache if possible, and from the LUN otherwise.</summary>
/// <param name="queue">The events that are not stored yet; null if the node records none.</param>
sealed class NodeEvents(IControlArea controlArea, HistoryQueue? queue, TimeProvider clock)
{
    static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(5);

    const int MaxPerNotice = 1000;

    readonly EventView lun = new(new EventArea(controlArea));
    readonly SharedRun<Task<IReadOnlyList<PoolEvent>>> reading = new();

    public EventNoticeReply Take(EventNotice notice) => notice.Events is { Count: <= MaxPerNotice } events
        ? new EventNoticeReply(queue?.Take(new EventNotice(events)) ?? false)
        : throw Refusal.Invalid($"'events' must be a list of at most {MaxPerNotice} events.");

    public async Task<IReadOnlyList<PoolEvent>> AnswerAsync(EventsRequest asked)
    {
        // Include the queued events: while there is no SPM, they are the ones that operators need.
        var waiting = queue?.Waiting ?? [];
        if (queue?.TryAnswer(asked) is { } recent)
        {
            return WithWaiting(recent);
        }
        try
        {
            return WithWaiting(asked.Choose(await ReadAsync().WaitAsync(ReadTimeout, clock)));
        }
        catch (TimeoutException)
        {
            throw Refusal.Unavailable($"{controlArea.Path}, which stores the pool's event log, "
                + $"did not respond within {ReadTimeout.TotalSeconds:0} s. 'spm status' shows the state of this node.");
        }

        IReadOnlyList<PoolEvent> WithWaiting(IReadOnlyList<PoolEvent> known)
        {
            if (waiting.Count == 0 || asked.After is not null)
            {
                return known;
            }
            // Skip the queued events that have been stored in the meantime.
            var recorded = known.Select(one => (one.Time, one.Text)).ToHashSet();
            return asked.Choose([.. known, .. waiting.Where(one => !recorded.Contains((one.Time, one.Text)))]);
        }
    }

    /// <summary>It uses another thread, because the first read reopens the device, which can block.</summary>
    Task<IReadOnlyList<PoolEvent>> ReadAsync() => reading.Join(() => Task.Run(lun.ReadAsync));

    public static PoolEvent Of(TaskReply ended)
    {
        var name = ended.Result?.Alias ?? ended.Deleted?.Alias ?? ended.Name ?? ended.Volume;
        var why = ended.Error is null ? "" : $": {ended.Error}";
        return PoolEvent.Of(EventKind.TaskEnded, $"{TaskList.KindOf(ended)} of '{name}' {ended.State}{why}") with { Volume = ended.Volume };
    }
}
