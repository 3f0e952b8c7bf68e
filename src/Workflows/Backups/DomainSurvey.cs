using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Backups;

/// <summary>What a backup knows about one domain when it starts.</summary>
/// <param name="Watched">The guests that this host's node watches.</param>
/// <param name="LiveHosts">The names of the hosts whose node may be running.</param>
/// <param name="Guests">The libvirt guests with a disk in the domain.</param>
sealed record DomainSurvey(
    DomainNode Node, StatusReply Status, IReadOnlyList<DiskSummary> Disks, IReadOnlyList<GuestReply> Watched,
    IReadOnlySet<string> LiveHosts, IReadOnlyList<GuestUserReply> Guests)
{
    /// <summary>Why <see cref="Guests"/> is incomplete.</summary>
    public Refusal? GuestFailure { get; init; }

    /// <summary>The host that the survey describes, and that "here" refers to; null for that of the contacted node.</summary>
    public string? On { get; init; }

    public static async Task<DomainSurvey> ReadAsync(WorkflowContext context, DomainNode domain)
    {
        await using var node = context.Connect(domain.Url);
        var status = await node.StatusAsync();
        var volumes = await node.AskAsync(new ListVolumesRequest());
        var members = await node.HostsAsync();
        var disks = DiskSummary.Of(DeadUsers.Remove(volumes, status, members));
        var hosts = members.Where(host => host.State is "live" or "unknown").Select(host => host.Name).ToHashSet();
        return await new DomainSurvey(domain, status, disks, [], hosts, []).WithGuestsAsync(context, node);
    }

    /// <summary>The same domain, as another of its hosts sees it.</summary>
    /// <exception cref="Refusal">That host does not answer.</exception>
    public async Task<DomainSurvey> ReadOnAsync(WorkflowContext context, string host)
    {
        await using var probe = context.Connect(Node.Url, DomainQuery.ScanTimeout).Toward(host);
        var there = this with { On = host, Status = await probe.StatusAsync() };
        await using var node = context.Connect(Node.Url).Toward(host);
        // The libvirt of this machine does not know that host's guests.
        return await there.WithGuestsAsync(context with { HasLibvirt = false }, node);
    }

    /// <summary>Reads again which guests run.</summary>
    public async Task<DomainSurvey> RefreshAsync(WorkflowContext context)
    {
        try
        {
            await using var node = context.Connect(Node.Url).Toward(On);
            return this with { Status = await node.StatusAsync(), Watched = await node.GuestsAsync() };
        }
        catch (Refusal)
        {
            // The backup of the domain's disks reports the cause.
            return this;
        }
    }

    /// <summary>The names of the other hosts that have the disk active for writing.</summary>
    public IEnumerable<string> OtherWritersOf(VolumeReply top) => ActiveHost.Of(top)
        .Where(user => user is { Use: ActiveHost.Write, HostId: not null } && user.HostId != Status.HostId).Select(user => user.Host);

    public bool IsWrittenHere(VolumeReply top) => Status.Active.Any(active => active.Volume == top.Volume && !active.ReadOnly);

    public BackupDisk Describe(VolumeReply top)
    {
        // For a moment after a snapshot, a guest is still listed with the volume below its top.
        bool IsOfTop(GuestDiskReply disk) => disk.Volume == top.Volume || disk.Volume == top.Parent && IsWrittenHere(top);

        var watched = Watched.FirstOrDefault(guest => guest.Disks.Any(IsOfTop));
        var writers = Guests.Where(guest => guest.Disks.Any(disk => disk.Volume == top.Volume && !disk.ReadOnly));
        return new BackupDisk(this, top, watched?.Name, [.. writers]);
    }

    async Task<DomainSurvey> WithGuestsAsync(WorkflowContext context, NodeClient node)
    {
        var survey = this with { Watched = await node.GuestsAsync(), Guests = [], GuestFailure = null };
        try
        {
            return survey with { Guests = await GuestLookup.ReadAsync(context, node, Disks) };
        }
        catch (Refusal failed)
        {
            return survey with { GuestFailure = failed };
        }
    }
}
