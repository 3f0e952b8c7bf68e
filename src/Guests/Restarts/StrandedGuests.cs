namespace OvirtSpm.Guests.Restarts;

/// <summary>H31: warns of this host's running guests that no other host could receive.</summary>
/// <remarks>
/// It asks one host after another until each guest has one, and pauses for one interval for each question. A host thus sends one request
/// in an interval on average, however large the pool is. A host that is away, in maintenance or not upgraded is no reason to warn.
/// </remarks>
sealed class StrandedGuests(AttachmentService disks, DefinitionStore store, RunningGuests running, GuestFit fit, GuestFolder folder)
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(15);

    /// <summary>This many needs fit into the body of a request. Further ones count as met.</summary>
    const int MostNeeds = 300;

    readonly LiveHost host = disks.Host;
    string judged = "";
    int pauses;

    public IReadOnlyList<WarningReply> Warnings { get; private set; } = [];

    public async Task StepAsync()
    {
        // Each host begins with its own neighbour, so that no host gets all the questions.
        var others = host.Node().KnownHosts().Where(other => other.HostId != host.Id && other.Url is [_, ..])
            .OrderBy(other => (other.HostId < host.Id, other.HostId)).ToList();
        var guests = others is [] || !folder.HasLibvirt || folder.Manager is not null ? [] : await ReadAsync();
        var now = string.Join('\n', guests.Select(guest =>
            $"{guest.Name} {guest.Obstacle} {string.Join(' ', guest.Hosts ?? ["*"])} {string.Join(' ', guest.Needs)}"));
        if (now == judged && --pauses > 0)
        {
            return;
        }
        judged = now;
        var waiting = guests.FindAll(guest => guest.Obstacle is null);
        List<(HostReply Host, FitReply? Fit)> answers = [];
        for (pauses = 0; pauses < others.Count && waiting is not []; pauses++)
        {
            var other = others[pauses];
            var needs = waiting.SelectMany(guest => guest.Needs).Distinct().Take(MostNeeds).Select(need => need.Text);
            var reply = await DestinationCheck.TryAskAsync(host, other, new([.. needs]) { IsRoutine = true });
            if (reply is null)
            {
                waiting.RemoveAll(guest => guest.Hosts?.Contains(other.Name) != false);
            }
            else if (reply.Load.HasLibvirt)
            {
                answers.Add((other, reply with { IsInMaintenance = false }));
                waiting.RemoveAll(guest => DestinationCheck.Place(guest, [answers[^1]]).Why is null);
            }
        }
        var tied = guests.Where(guest => guest.Obstacle is not null).Select(guest => WarningOf(guest, guest.Obstacle!, isFault: false));
        var unplaced = waiting.Where(_ => answers is not [])
            .Select(guest => WarningOf(guest, DestinationCheck.Place(guest, answers).Why!, IsFault(guest, answers)));
        Warnings = [.. unplaced, .. tied];
    }

    /// <summary>It is a choice to keep a guest on certain hosts, to give it a local disk, or to overcommit the memory.</summary>
    static bool IsFault(GuestDemand guest, List<(HostReply Host, FitReply? Fit)> answers)
    {
        var allowed = answers.FindAll(answer => guest.Hosts?.Contains(answer.Host.Name) != false);
        return allowed is not [] && allowed.TrueForAll(answer => guest.LackIn(answer.Fit!) is { } need && !guest.WritesTo(need));
    }

    /// <summary>The form of the path must do, because resolving it would read the volumes of each domain.</summary>
    static bool IsInPool(DomainDisk disk) => disk.Layers is [var top, ..] && DiskPaths.EndsWithUuid(top.Path);

    static WarningReply WarningOf(GuestDemand guest, string why, bool isFault) =>
        new(isFault ? WarningReply.Care : WarningReply.Note, $"guest '{guest.Name}' could not migrate, because {why}")
        {
            Code = ProblemCode.MigrationBlocked, Guest = guest.Name,
        };

    /// <summary>The domain of its record reports a registered guest, and those of its disks report another one.</summary>
    async Task<List<GuestDemand>> ReadAsync()
    {
        var records = store.Seen.Where(guest => guest.Record is { IsMoving: false }).ToLookup(guest => guest.Uuid);
        var attached = disks.List.All.Select(one => one.Guest).ToHashSet();
        List<GuestDemand> guests = [];
        foreach (var domain in running.Read())
        {
            var record = records[domain.Uuid].FirstOrDefault();
            if (record is not null || PortableXml.RevisionOf(domain) is null && attached.Contains(LibvirtAddress.Of(domain.Uuid)))
            {
                var demand = await GuestDemand.OfAsync(domain, IsInPool, fit);
                guests.Add(demand with { Hosts = record is null ? null : AllowedHosts.Of(record.Valid) });
            }
        }
        return guests;
    }
}
