using System.Net.Sockets;
using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>H35, H36: gets an operation its claim on a guest, and takes over from the operations that have ended.</summary>
sealed class ClaimTaking(WorkflowContext context, GuestClaim wanted)
{
    /// <param name="isRunning">The wanted claim's task has begun, so an earlier task with its id has ended.</param>
    /// <returns>The running task that does the same as this operation; null if every rival has ended.</returns>
    /// <exception cref="Refusal">Another operation is running, or may be.</exception>
    public async Task<TaskReply?> FindEqualAsync(WholeGuest guest, bool isRunning)
    {
        foreach (var rival in ClaimRules.RivalsOf(guest.Record.Claims, wanted))
        {
            if (rival.Task is { } id && !(isRunning && id == wanted.Task) && await FindTaskAsync(guest, rival, id) is { } task)
            {
                return id.Split('-')[^1] == wanted.Task!.Split('-')[^1] ? task : throw ClaimRules.Busy(rival, guest.Name);
            }
        }
        return null;
    }

    /// <summary>Call this once <see cref="FindEqualAsync"/> has found that the rivals have ended.</summary>
    /// <param name="changesDisks">False if a lost domain is no obstacle.</param>
    /// <returns>The guest with the claim, or without it if another operation was faster.</returns>
    public async Task<WholeGuest> TryTakeAsync(WholeGuest guest, bool changesDisks)
    {
        var rivals = ClaimRules.RivalsOf(guest.Record.Claims, wanted);
        var ended = rivals.ConvertAll(rival => rival.Attempt);
        // A migration has no steps on the SPM.
        if (rivals.Exists(rival => rival.Kind != DiskRunner.SequenceOf(new MigrateGuestRequest())))
        {
            var pool = await PoolDisks.ReadAsync(context);
            var disks = changesDisks ? guest.DiskIds.Select(pool.Find).OfType<PlacedDisk>() : guest.DiskIds.SelectMany(pool.WithId);
            foreach (var url in disks.Select(disk => disk.Domain.Url).Distinct().ToList())
            {
                await using var node = context.Connect(url);
                var failover = new FailoverWait([node], context.Progress, context.Stop);
                await failover.RunAsync(() => Task.WhenAll(ended.Select(node.EndAttemptAsync)));
            }
        }
        var record = (await guest.StepAsync(new RecordStep.Claim(wanted, ended))).Record;
        return new(context, record, ClaimRules.IsHeld(record.Claims, wanted.Attempt) ? wanted.Attempt : null);
    }

    /// <returns>Null if the task has ended, or its host is fenced or confirmed dead.</returns>
    async Task<TaskReply?> FindTaskAsync(WholeGuest guest, GuestClaim rival, string id)
    {
        var holder = (await guest.Own.Service.HostsAsync()).Where(host => host.Name == rival.Host).MaxBy(host => host.MayAnswer());
        if (holder is null || (await guest.FindGoneHostsAsync()).Contains(rival.Host))
        {
            return null;
        }
        if (await FindDomainAsync(guest.Own, rival.Domain) is { } url)
        {
            // The node of a restore notices only after a moment that its command was killed.
            var wait = TimeSpan.FromSeconds(rival.Kind == DiskRunner.SequenceOf(new HoldGuestRequest(rival.Attempt)) ? 2 : 0);
            var (_, task, failure) = (await PoolHosts.AskAsync(context.Connect, url, [rival.Host], node => node.TaskAsync(id, wait)))[0];
            if (failure is null or { Code: RefusalCode.NotFound })
            {
                return task is { HasEnded: false } ? task : null;
            }
        }
        else if (rival.Host == guest.Own.Host)
        {
            return null;
        }
        // Such a task exists only in its node's memory.
        if (holder.State == "free" || await NodeSocket.ProbeAsync(holder.Url) == SocketError.ConnectionRefused)
        {
            return null;
        }
        throw Refusal.Unavailable($"guest '{guest.Name}' was not changed, because '{rival.Command}' may still be running on "
            + $"'{rival.Host}', whose node does not answer. Start that node, and repeat the command. {Advice.ReleaseHost(rival.Host)}.");
    }

    /// <returns>Null if this host has no running node of that domain.</returns>
    async Task<string?> FindDomainAsync(OwnNode own, string domain)
    {
        if (own.Service.Status().Domain == domain)
        {
            return own.Url;
        }
        var nodes = await DomainQuery.AskAsync(context.Connect, context.Domains.All, node => node.StatusAsync());
        return Array.Find(nodes, node => node.Value?.Domain == domain)?.Domain.Url;
    }
}
