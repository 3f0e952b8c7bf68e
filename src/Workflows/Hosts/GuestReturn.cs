using OvirtSpm.Guests.Restarts;

namespace OvirtSpm.Workflows.Hosts;

/// <summary>Ends a host's maintenance, and returns the guests that an evacuation or a restart has taken from it.</summary>
/// <param name="url">The node that runs the task.</param>
sealed class GuestReturn(WorkflowContext context, string url, ReturnGuestsRequest request)
{
    /// <exception cref="Refusal">A guest has not returned.</exception>
    public async Task RunAsync()
    {
        var home = await FindHomeAsync();
        var guests = await EndMaintenanceAsync(home);
        var moves = new GuestMoves(context, url, request, home);
        moves.Change(now => now);
        List<LeavingGuest> running = [];
        foreach (var guest in guests)
        {
            context.Stop.ThrowIfCancellationRequested();
            if (guest.AwaitsReturn == true && (guest.Host == home || guest.State == DefinitionReply.Stopped))
            {
                moves.Add(await TryStartAsync(moves, guest));
            }
            else if (guest.Host != home && guest.State == DefinitionReply.Running)
            {
                running.Add(new(guest.Uuid, guest.Name, guest.Host!, guest));
            }
            else if (guest.Host != home)
            {
                context.Note($"guest '{guest.Name}' is {guest.State}. To start it at home, run "
                    + $"'spm guest start {Shell.Guest(guest.Name, guest.Uuid)} --on {Shell.Word(home)}'");
            }
        }
        await moves.MoveAsync(running);
        if (moves.Left is { } left)
        {
            throw Refusal.Conflict($"'{home}' is in service, but these guests have not returned: {left}. Fix the causes, and repeat the "
                + "command.");
        }
    }

    static async Task<EvacuatedGuest> TryStartAsync(GuestMoves moves, DefinitionReply guest)
    {
        try
        {
            return new(guest.Name, EvacuatedGuest.Started) { Host = await moves.StartAsync(guest, leaves: null, new()) };
        }
        catch (Refusal failed)
        {
            return new(guest.Name, EvacuatedGuest.Left, failed.Message);
        }
    }

    async Task<string> FindHomeAsync()
    {
        await using var node = context.Connect(url, GuestMoves.ReplyTimeout);
        var home = MigrationHosts.Find(await node.HostsAsync(), request.Disk);
        MigrationHosts.RequireUpgraded(home);
        await ClusterManager.RefuseAsync();
        return home.Name;
    }

    /// <returns>The guests that belong to the host, in the order in which the pool starts them.</returns>
    async Task<List<DefinitionReply>> EndMaintenanceAsync(string home)
    {
        List<DefinitionReply> guests = [];
        foreach (var domain in await GuestMoves.DomainsWithAsync(context, home))
        {
            await using var node = context.Connect(domain, GuestMoves.ReplyTimeout);
            await node.SetPreferencesAsync(home, new HostWishesRequest(null, Maintenance: false));
            guests.AddRange((await node.DefinitionsAsync()).Where(guest => (guest.Home ?? guest.Host) == home));
        }
        return [.. guests.OrderBy(guest => guest.Order ?? int.MaxValue)];
    }
}
