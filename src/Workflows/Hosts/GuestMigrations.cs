namespace OvirtSpm.Workflows.Hosts;

/// <summary>Migrates registered guests, from whichever host runs them. It keeps no state, and can be repeated.</summary>
/// <param name="nodes">This host's node of each domain.</param>
/// <param name="virsh">Null if virsh is not installed.</param>
sealed class GuestMigrations(WorkflowContext context, IReadOnlyList<string> nodes, RunVirsh? virsh, string transport)
{
    static readonly TimeSpan ArrivalLimit = TimeSpan.FromSeconds(15), ArrivalPoll = TimeSpan.FromMilliseconds(200);

    /// <summary>Receives each guest's outcome as soon as it is known.</summary>
    public Action<EvacuatedGuest> Report { get; init; } = _ => { };

    /// <summary>Ends a host's maintenance, and returns the running guests that an evacuation or a restart has taken from it.</summary>
    /// <returns>The host's name, and its guests.</returns>
    public async Task<(string Host, List<EvacuatedGuest> Guests)> BringBackAsync(string host)
    {
        var hosts = await PoolLibvirt.ReadAsync(context, nodes[0], virsh, transport);
        var home = hosts.Find(host).Name;
        await RefuseManagerAsync();
        List<DefinitionReply> away = [];
        foreach (var url in nodes)
        {
            await using var node = context.Connect(url, PoolLibvirt.ReplyTimeout);
            if (await Evacuation.IsMemberAsync(node, home))
            {
                await node.SetPreferencesAsync(home, new HostWishesRequest(null, Maintenance: false));
                away.AddRange((await node.DefinitionsAsync()).Where(guest => guest.Home == home && guest.Host != home));
            }
        }
        List<EvacuatedGuest> outcomes = [];
        foreach (var guest in away)
        {
            context.Stop.ThrowIfCancellationRequested();
            if (guest.State != DefinitionReply.Running)
            {
                context.Note($"guest '{guest.Name}' is {guest.State}. To start it at home, run "
                    + $"'spm guest start {Shell.Guest(guest.Name, guest.Uuid)} --on {Shell.Word(home)}'");
                continue;
            }
            outcomes.Add(await TryMoveAsync(hosts, guest, home));
            Report(outcomes[^1]);
        }
        return (home, outcomes);
    }

    static async Task RefuseManagerAsync()
    {
        if (await ClusterManager.StandbyCommandAsync("") is not null)
        {
            throw Refusal.Conflict("a cluster manager runs the guests, and would undo their moves. Move them with its own commands.");
        }
    }

    async Task<EvacuatedGuest> TryMoveAsync(PoolLibvirt hosts, DefinitionReply guest, string target)
    {
        try
        {
            return await MoveAsync(hosts, guest, target);
        }
        catch (Refusal failed)
        {
            return new(guest.Name, EvacuatedGuest.Left, failed.Message);
        }
    }

    async Task<EvacuatedGuest> MoveAsync(PoolLibvirt hosts, DefinitionReply guest, string? target)
    {
        var departure = await Departure.OpenAsync(context, hosts, guest.Host!);
        var host = await departure.MigrateAsync(new(guest.Uuid, guest.Name), guest, target);
        // The destination saves the arrival a moment later, and the user's next command depends on that.
        await using var node = context.Connect(nodes[0], PoolLibvirt.ReplyTimeout);
        for (var began = context.Clock.GetTimestamp(); context.Clock.GetElapsedTime(began) < ArrivalLimit;)
        {
            if ((await node.RecordStepAsync($"{guest.Uuid}", new RecordStep.Read())).Record.Guest.Host == host)
            {
                break;
            }
            await Task.Delay(ArrivalPoll, context.Clock, context.Stop);
        }
        return new(guest.Name, EvacuatedGuest.Migrated) { Host = host };
    }
}
