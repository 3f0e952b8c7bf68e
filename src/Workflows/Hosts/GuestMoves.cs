using OvirtSpm.Api.Http;
using OvirtSpm.Coordination;
using OvirtSpm.Guests.Restarts;
using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Hosts;

/// <summary>A running guest that has to leave its host.</summary>
/// <param name="Record">Null for a guest that is not registered.</param>
sealed record LeavingGuest(Guid Uuid, string Name, string Host, DefinitionReply? Record);

/// <summary>Moves several guests at once, for an evacuation or a return, and reports each outcome in the task's details.</summary>
/// <remarks>It only requests migrations, stops and starts. R10, R11 and F2 keep a guest from running twice.</remarks>
/// <param name="url">The node that runs the task.</param>
/// <param name="target">Null spreads the guests by the hosts' free memory.</param>
sealed class GuestMoves(WorkflowContext context, string url, HostGuestsRequest request, string? target)
{
    public static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(20), RetryDelay = TimeSpan.FromSeconds(3);

    /// <summary>The migrations share one link, and each of them must still outrun its guest's writes.</summary>
    const int AtOnce = 3;

    readonly SemaphoreSlim migrating = new(AtOnce);

    /// <summary>A host counts a guest's memory once that has started, so each start must end before the next host is chosen.</summary>
    readonly SemaphoreSlim starting = new(1);

    readonly Dictionary<Guid, double> shares = [];

    public IReadOnlyList<EvacuatedGuest> Outcomes => context.Progress.Details.Evacuation?.Guests ?? [];

    public string? Left => Outcomes.Where(one => one.Error is not null).Select(one => one.Guest).ToList() is [_, ..] names
        ? string.Join(", ", names) : null;

    /// <returns>This host's nodes of the shared domains that have that host.</returns>
    public static async Task<List<string>> DomainsWithAsync(WorkflowContext context, string host)
    {
        List<string> urls = [];
        foreach (var domain in context.Domains.All)
        {
            await using var node = context.Connect(domain.Url, ReplyTimeout);
            var isMember = (await node.HostsAsync()).Any(one => one.Name == host);
            if (isMember && !LocalDomain.Is((await node.AskAsync(new GetDomainRequest())).Kind))
            {
                urls.Add(domain.Url);
            }
        }
        return urls;
    }

    public void Change(Func<EvacuationReply, EvacuationReply> change) =>
        context.Progress.Change(details => details with { Evacuation = change(details.Evacuation ?? new(target, [])) });

    public void Add(EvacuatedGuest outcome) => Change(now => now with { Guests = [.. now.Guests, outcome] });

    /// <summary>The migrations begin in the order of the list. After a cancellation, this waits for all of them to end.</summary>
    public async Task MoveAsync(IReadOnlyList<LeavingGuest> guests)
    {
        foreach (var guest in guests)
        {
            shares[guest.Uuid] = 0;
        }
        await Task.WhenAll(guests.Select(async guest =>
        {
            if (await TryMoveAsync(guest) is { } outcome)
            {
                Add(outcome);
            }
            Report(guest.Uuid, 1);
        }));
    }

    /// <param name="leaves">The host that the guest must leave, if no target is named.</param>
    /// <returns>The guest's new host.</returns>
    public async Task<string> StartAsync(DefinitionReply guest, string? leaves, StartGuestRequest start)
    {
        using var turn = await starting.EnterAsync();
        var host = target ?? (await new HostLoads(context, url).ChooseAsync(guest.Name, HostLoads.MemoryOf(guest), guest, leaves))[0];
        await StartOnAsync(guest, host, start);
        return host;
    }

    async Task StartOnAsync(DefinitionReply guest, string host, StartGuestRequest start)
    {
        await using var node = context.Connect(url);
        await node.OnAsync(host);
        foreach (var warning in (await node.StartGuestAsync($"{guest.Uuid}", start)).Warnings ?? [])
        {
            context.Warn(warning);
        }
    }

    /// <returns>Null for a guest that has stopped in the meantime.</returns>
    async Task<EvacuatedGuest?> TryMoveAsync(LeavingGuest guest)
    {
        try
        {
            return await MigrateAsync(guest);
        }
        catch (Refusal failed) when (request.RestartOthers && guest.Record is not null && IsOfGuest(failed))
        {
            context.Stop.ThrowIfCancellationRequested();
            return await TryRestartAsync(guest, failed);
        }
        catch (Refusal failed)
        {
            return await HasStoppedAsync(guest, failed) ? null : new(guest.Name, EvacuatedGuest.Left, failed.Message);
        }
        catch (WorkCancelledException) when (!context.Stop.IsCancellationRequested)
        {
            return new(guest.Name, EvacuatedGuest.Left, "its migration was cancelled.");
        }
    }

    /// <summary>A shutdown does not help if a host or a node has failed.</summary>
    static bool IsOfGuest(Refusal failed) => failed is { Code: RefusalCode.Conflict, Reason: not IMigrationSource.OfDestination };

    /// <summary>After an unknown outcome, the guest may have crashed instead.</summary>
    async Task<bool> HasStoppedAsync(LeavingGuest guest, Refusal failed)
    {
        try
        {
            return failed.Code != RefusalCode.OutcomeUnknown && !await RunsAtSourceAsync(guest);
        }
        catch (Refusal)
        {
            return false;
        }
    }

    async Task<EvacuatedGuest?> MigrateAsync(LeavingGuest guest)
    {
        for (var isFirst = true; ; isFirst = false)
        {
            await migrating.WaitAsync(context.Stop);
            try
            {
                // A guest that somebody else has migrated in the meantime must not move again.
                return await RunsAtSourceAsync(guest) ? await RunTaskAsync(guest) : await FindElsewhereAsync(guest);
            }
            catch (Refusal busy) when (busy.Reason == GuestRequest.Busy)
            {
                if (isFirst)
                {
                    context.Note($"waiting for the task that is running on guest '{guest.Name}'");
                }
            }
            finally
            {
                migrating.Release();
            }
            do
            {
                await Task.Delay(RetryDelay, context.Clock, context.Stop);
            }
            while (await HasLiveTaskAsync(guest));
        }
    }

    async Task<EvacuatedGuest> RunTaskAsync(LeavingGuest guest)
    {
        var progress = new DiskProgress(new Share(this, guest.Uuid), (before, now) =>
        {
            foreach (var note in now.Notes.Skip(before.Notes.Count))
            {
                context.NoteOnce(note);
            }
        });
        await using var node = context.Connect(url);
        var migration = request.MigrationTo(target) with { Disk = $"{guest.Uuid}" };
        await using var source = context.Connect(url).Toward(guest.Host);
        var task = await new DiskRunner(context with { Progress = progress }, node).FollowAsync(await source.BeginAsync(migration));
        return new(guest.Name, EvacuatedGuest.Migrated) { Host = task.Details?.Host };
    }

    async Task<bool> RunsAtSourceAsync(LeavingGuest guest)
    {
        await using var node = context.Connect(url, ReplyTimeout);
        MigrationHosts.RequireUpgraded(MigrationHosts.Find(await node.HostsAsync(), guest.Host));
        return (await node.Toward(guest.Host).RunningGuestsAsync()).Running.Any(running => running.Uuid == guest.Uuid);
    }

    async Task<EvacuatedGuest?> FindElsewhereAsync(LeavingGuest guest)
    {
        await using var node = context.Connect(url, ReplyTimeout);
        var now = guest.Record is null ? null : await node.FindGuestAsync($"{guest.Uuid}");
        if (now is not { State: DefinitionReply.Running } || now.Host == guest.Host)
        {
            return null;
        }
        return request is ReturnGuestsRequest && now.Host != target
            ? new(guest.Name, EvacuatedGuest.Left, $"it has migrated to '{now.Host}' in the meantime.")
            : new(guest.Name, EvacuatedGuest.Migrated) { Host = now.Host };
    }

    /// <summary>Each further attempt would leave a failed task and an event, and a backup can take hours.</summary>
    async Task<bool> HasLiveTaskAsync(LeavingGuest guest)
    {
        var answers = await DomainQuery.AskAsync(context.Connect, context.Domains.All, node => node.Toward(guest.Host).GuestTasksAsync());
        return answers.SelectMany(answer => answer.Value ?? []).Any(task => !task.HasEnded && task.Guest?.Name == guest.Name);
    }

    /// <summary>A cancellation does not interrupt this, because the guest would stay off.</summary>
    async Task<EvacuatedGuest?> TryRestartAsync(LeavingGuest guest, Refusal obstacle)
    {
        var isReturn = request is ReturnGuestsRequest;
        try
        {
            if (!await RunsAtSourceAsync(guest))
            {
                return await FindElsewhereAsync(guest);
            }
            context.Note($"shutting guest '{guest.Name}' down: {obstacle.Message}");
            await using var node = context.Connect(url);
            await node.StopGuestAsync($"{guest.Uuid}", new() { UntilReturn = true });
        }
        catch (Refusal failed)
        {
            return new(guest.Name, EvacuatedGuest.Left, failed.Message);
        }
        try
        {
            return new(guest.Name, EvacuatedGuest.Restarted) { Host = await StartAsync(guest.Record!, guest.Host, new()) };
        }
        catch (Refusal failed) when (isReturn)
        {
            return await TryStartAgainAsync(guest, failed);
        }
        catch (Refusal failed)
        {
            context.Note($"guest '{guest.Name}' stays off until --bring-back: {failed.Message}");
            return new(guest.Name, EvacuatedGuest.Stopped);
        }
    }

    /// <summary>A guest that does not start at home runs again where it was.</summary>
    async Task<EvacuatedGuest> TryStartAgainAsync(LeavingGuest guest, Refusal atHome)
    {
        try
        {
            await StartOnAsync(guest.Record!, guest.Host, new());
            return new(guest.Name, EvacuatedGuest.Left, $"it runs on '{guest.Host}' again: {atHome.Message}");
        }
        catch (Refusal failed)
        {
            return new(guest.Name, EvacuatedGuest.Left, $"it is off: {atHome.Message} On '{guest.Host}': {failed.Message}");
        }
    }

    void Report(Guid guest, double share)
    {
        lock (shares)
        {
            shares[guest] = share;
            context.Progress.Report(shares.Values.Average());
        }
    }

    sealed class Share(GuestMoves moves, Guid guest) : IProgress<double>
    {
        public void Report(double value) => moves.Report(guest, value);
    }
}
