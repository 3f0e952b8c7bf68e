using OvirtSpm.Coordination;

namespace OvirtSpm.Api.Health;

/// <summary>Collects the pool's state. It needs no SPM, and ends in time even if the storage or a host hangs.</summary>
/// <param name="volumesLast">For how long a list of the volumes is used again, at least.</param>
sealed class HealthSurvey(IPoolSource pool, TimeProvider clock, TimeSpan volumesLast = default)
{
    readonly SharedRun<Task<IReadOnlyList<HostReply>>> hosts = new();
    readonly SharedRun<Task<IReadOnlySet<int>?>> heldHostIds = new();
    readonly VolumeListing volumes = new(pool, clock, volumesLast);

    public async Task<PoolState> ReadAsync()
    {
        Dictionary<string, string> unread = [];
        var members = await TryAsync("the hosts", () => hosts.Join(pool.HostsAsync), unread) ?? pool.KnownHosts();
        var self = pool.Own().Status.HostId;
        var asked = members.Where(host => host.HostId != self).ToList();
        var replies = await Task.WhenAll(asked.Select(host => HostAnswer.AskAsync(pool, host, clock)));
        var answers = asked.Zip(replies).Where(one => one.Second is not null).ToDictionary(one => one.First.HostId, one => one.Second!);
        if (unread.Count == 0 && answers.Values.Any(answer => answer.Report is null)
            && await TryAsync("the hosts", () => heldHostIds.Join(pool.HeldHostIdsAsync), unread) is { } held)
        {
            answers = answers.ToDictionary(one => one.Key, one => one.Value with { HasLeft = !held.Contains(one.Key) });
        }
        var state = new PoolState(pool.Own(), members, answers, clock.GetUtcNow()) { Unread = unread };
        if (unread.Count > 0 || !ProblemList.NeedsDisks(state))
        {
            // Storage that does not respond would only delay the verdict again.
            return state with { Disks = unread.Count > 0 ? volumes.Last : null };
        }
        return state with { Disks = await ReadDisksAsync(unread) };
    }

    async Task<T?> TryAsync<T>(string what, Func<Task<T>> read, Dictionary<string, string> unread)
    {
        try
        {
            return await read().WaitAsync(HostAnswer.Timeout, clock);
        }
        catch (Exception failed) when (failed is Refusal or IOException or UnauthorizedAccessException)
        {
            unread[what] = failed.Message;
        }
        catch (TimeoutException)
        {
            unread[what] = $"the storage has not responded for {HostAnswer.Timeout.TotalSeconds:0} s";
        }
        return default;
    }

    async Task<DiskIndex?> ReadDisksAsync(Dictionary<string, string> unread)
    {
        try
        {
            return await volumes.ReadAsync();
        }
        catch (Exception failed) when (failed is Refusal or IOException or UnauthorizedAccessException)
        {
            unread["the volumes"] = failed.Message;
        }
        catch (TimeoutException)
        {
            // The hosts have just been read from the same storage.
            unread["the volumes"] = $"listing them has taken more than {HostAnswer.Timeout.TotalSeconds:0} s, and goes on";
        }
        return volumes.Last;
    }
}
