using OvirtSpm.Api.Http;
using OvirtSpm.DataPath.Disks;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>Migrates a guest of this host to the first destination that accepts it.</summary>
sealed class GuestMigration(WorkflowContext context, MigrateGuestRequest request)
{
    /// <summary>A cause that three hosts share is rather the guest's.</summary>
    const int MostAttempts = 3;

    const double LongestTimeoutSeconds = 7 * 86_400;

    static readonly TimeSpan ArrivalLimit = TimeSpan.FromSeconds(15), ArrivalPoll = TimeSpan.FromMilliseconds(50);

    OwnNode Own => context.Own!;

    public static void Check(MigrateGuestRequest request)
    {
        if (request.Transport is not (null or "ssh" or "tls" or "tcp"))
        {
            throw Refusal.Invalid($"'{request.Transport}' is not a transport. Omit it, or specify 'tcp'.");
        }
        if (request.TimeoutSeconds is not (null or >= 1 and <= LongestTimeoutSeconds))
        {
            throw Refusal.Invalid($"the timeout must be between 1 and {LongestTimeoutSeconds:0} seconds.");
        }
    }

    public Task RunUnregisteredAsync() => MoveAsync(request.Disk.Trim(), registered: null);

    public async Task RunAsync(WholeGuest guest)
    {
        RequireRunningHere(guest);
        var (uuid, home) = ($"{guest.Reply.Uuid}", guest.Reply.Home);
        var host = await MoveAsync(uuid, guest.Reply);
        // The destination saves the arrival a moment later, and the user's next command depends on that.
        var began = context.Clock.GetTimestamp();
        while ((guest = await WholeGuest.ReadAsync(context, uuid)).Reply.Host != host && context.Clock.GetElapsedTime(began) < ArrivalLimit)
        {
            await Task.Delay(ArrivalPoll, context.Clock, CancellationToken.None);
        }
        if (home is not null && request.KeepsHome != true)
        {
            await Own.Service.GuestControl!.SetAsync(uuid, new() { Home = "" });
        }
        context.Progress.Change(details => details with { Guest = guest.Reply with { Warnings = null, Kept = null } });
    }

    void RequireRunningHere(WholeGuest guest)
    {
        var reply = guest.Reply;
        if (!guest.IsRunning)
        {
            var host = reply.State == DefinitionReply.Saved ? reply.Host : request.To?.Trim();
            throw Refusal.Conflict($"guest '{guest.Name}' is {reply.State}, so it cannot migrate. Start it with "
                + $"'spm guest start {guest.Word} --on {Shell.Word(host ?? "auto")}'.");
        }
        if (reply.Host != Own.Host)
        {
            throw Refusal.Unavailable($"guest '{guest.Name}' cannot migrate, because the node of its host '{reply.Host}' does not answer. "
                + "Start that node, and repeat the command. If that host has withdrawn from this domain, name another with --domain.");
        }
    }

    /// <returns>The host that runs the guest now.</returns>
    async Task<string> MoveAsync(string guest, DefinitionReply? registered)
    {
        var source = Own.Service.Migrations ?? throw DefinitionRoutes.NoGuests;
        var running = DomainXml.Parse(await source.FindAsync(guest));
        if (request.To?.Trim() is { } to && (to == Own.Host || to == $"{Own.Service.Status().HostId}"))
        {
            return Conclude(Own.Host, isChanged: false);
        }
        await Hosts.ClusterManager.RefuseAsync();
        var targets = await Own.Service.RunningGuests!.ChooseAsync(
            running.Name, registered?.Hosts, request.To, request.Force, context.Note);
        for (var attempt = 0; ; attempt++)
        {
            context.Stop.ThrowIfCancellationRequested();
            try
            {
                var order = new MigrationOrder($"{running.Root}", targets[attempt], request, context.Caller!);
                await source.MigrateAsync(order, context.Progress, context.Progress.ReportWait, context.Stop);
                return Conclude(targets[attempt].Name, isChanged: true);
            }
            catch (Refusal failed) when (failed.Reason is IMigrationSource.OfDestination or IMigrationSource.NotBegun
                && attempt + 1 < Math.Min(targets.Count, MostAttempts))
            {
                context.Warn(failed.Message);
            }
        }
    }

    string Conclude(string host, bool isChanged)
    {
        context.Progress.Change(details => details with { Changed = isChanged, Host = host });
        return host;
    }
}
