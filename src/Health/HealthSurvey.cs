using System.Collections.Concurrent;
using OvirtSpm.Coordination;

namespace OvirtSpm.Health;

/// <summary>Collects the pool's state. It needs no SPM, and ends in time even if the storage or a host hangs.</summary>
/// <param name="volumesLast">For how long a list of the volumes is used again, at least.</param>
sealed class HealthSurvey(IPoolSource pool, TimeProvider clock, TimeSpan volumesLast = default)
{
    readonly SharedRun<Task<IReadOnlyList<HostReply>>> hosts = new();
    readonly SharedRun<Task<IReadOnlySet<int>?>> heldHostIds = new();
    readonly SharedRun<Task<IReadOnlyList<DefinitionReply>>> records = new();
    readonly VolumeListing volumes = new(pool, clock, volumesLast);

    public int AtOnce { get; init; } = ManyHosts.AtOnce;

    /// <summary>Reads the guests' records also if no problem depends on them.</summary>
    public bool ReadsGuests { get; init; }

    public Task<PoolState> ReadAsync() => ReadAsync(new Progress());

    /// <summary>After the limit, it returns what is known by then. A host that has not answered yet does not count as silent.</summary>
    public async Task<PoolState> ReadAsync(TimeSpan limit)
    {
        var progress = new Progress();
        var reading = ReadAsync(progress);
        try
        {
            return await reading.WaitAsync(limit, clock);
        }
        catch (TimeoutException)
        {
            _ = reading.NoteDefects("checking the pool's health");
            var answers = new Dictionary<int, HostAnswer>(progress.Answers.ToArray());
            return new PoolState(pool.Own(), progress.Members ?? pool.KnownHosts(), answers, clock.GetUtcNow())
            {
                Disks = volumes.Last, IsPartial = true,
            };
        }
    }

    async Task<PoolState> ReadAsync(Progress progress)
    {
        Dictionary<string, string> unread = [];
        var members = await TryAsync("the hosts", () => hosts.Join(pool.HostsAsync), unread) ?? pool.KnownHosts();
        progress.Members = members;
        var self = pool.Own().Status.HostId;
        await ManyHosts.ForEachAsync(members.Where(host => host.HostId != self), async host =>
        {
            if (await HostAnswer.AskAsync(pool, host, clock) is { } answer)
            {
                progress.Answers[host.HostId] = answer;
            }
        }, clock, AtOnce);
        var answers = progress.Answers.ToDictionary();
        if (unread.Count == 0 && answers.Values.Any(answer => answer.Report is null)
            && await TryAsync("the hosts", () => heldHostIds.Join(pool.HeldHostIdsAsync), unread) is { } held)
        {
            answers = answers.ToDictionary(one => one.Key, one => one.Value with { HasLeft = !held.Contains(one.Key) });
        }
        var state = new PoolState(pool.Own(), members, answers, clock.GetUtcNow()) { Unread = unread };
        if (unread.Count == 0 && (ReadsGuests || ProblemList.NeedsRecords(state)))
        {
            // The SPM reports the records that cannot be read.
            var read = await TryAsync("the guests", () => records.Join(pool.DefinitionsAsync), []);
            state = state with { Records = read ?? [], HasRecords = read is not null };
        }
        if (unread.Count > 0 || !ProblemList.NeedsDisks(state))
        {
            // Storage that does not respond would only delay the verdict again.
            return state with { Disks = unread.Count > 0 ? volumes.Last : null };
        }
        return state with { Disks = await ReadDisksAsync(members, unread) };
    }

    async Task<T?> TryAsync<T>(string what, Func<Task<T>> read, Dictionary<string, string> unread)
    {
        try
        {
            return await read().WaitAsync(HostAnswer.Timeout, clock);
        }
        catch (TimeoutException)
        {
            unread[what] = $"the storage has not responded for {HostAnswer.Timeout.TotalSeconds:0} s";
        }
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            unread[what] = failed.Message;
        }
        return default;
    }

    async Task<DiskIndex?> ReadDisksAsync(IReadOnlyList<HostReply> members, Dictionary<string, string> unread)
    {
        try
        {
            return await volumes.ReadAsync(members);
        }
        catch (TimeoutException)
        {
            // The hosts have just been read from the same storage.
            unread["the volumes"] = $"listing them has taken more than {HostAnswer.Timeout.TotalSeconds:0} s, and goes on";
        }
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            unread["the volumes"] = failed.Message;
        }
        return volumes.Last;
    }

    sealed class Progress
    {
        public IReadOnlyList<HostReply>? Members { get; set; }

        public ConcurrentDictionary<int, HostAnswer> Answers { get; } = [];
    }
}
