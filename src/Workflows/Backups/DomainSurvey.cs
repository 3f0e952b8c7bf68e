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

    /// <param name="on">The host whose watched guests count; null for this one.</param>
    public static async Task<DomainSurvey> ReadAsync(WorkflowContext context, DomainNode domain, string? on)
    {
        await using var node = context.Connect(domain.Url);
        var status = await node.StatusAsync();
        var volumes = await node.AskAsync(new ListVolumesRequest());
        var members = await node.HostsAsync();
        var disks = DiskSummary.Of(DeadUsers.Remove(volumes, status, members));
        var hosts = members.Where(host => host.State is "live" or "unknown").Select(host => host.Name).ToHashSet();
        await node.OnAsync(on);
        var survey = new DomainSurvey(domain, status, disks, await node.GuestsAsync(), hosts, []);
        try
        {
            return survey with { Guests = await GuestLookup.ReadAsync(context, node, disks) };
        }
        catch (Refusal failed)
        {
            return survey with { GuestFailure = failed };
        }
    }

    /// <summary>Reads again which guests run.</summary>
    public async Task<DomainSurvey> RefreshAsync(WorkflowContext context, string? on)
    {
        try
        {
            await using var node = context.Connect(Node.Url);
            var status = await node.StatusAsync();
            await node.OnAsync(on);
            return this with { Status = status, Watched = await node.GuestsAsync() };
        }
        catch (Refusal)
        {
            // The backup of the domain's disks reports the cause.
            return this;
        }
    }

    public bool IsWrittenHere(VolumeReply top) => Status.Active.Any(active => active.Volume == top.Volume && !active.ReadOnly);

    public BackupDisk Describe(VolumeReply top)
    {
        // For a moment after a snapshot, a guest is still listed with the volume below its top.
        bool IsOfTop(GuestDiskReply disk) => disk.Volume == top.Volume || disk.Volume == top.Parent && IsWrittenHere(top);

        var watched = Watched.FirstOrDefault(guest => guest.Disks.Any(IsOfTop));
        var writers = Guests.Where(guest => guest.Disks.Any(disk => disk.Volume == top.Volume && !disk.ReadOnly));
        return new BackupDisk(this, top, watched?.Name, [.. writers]);
    }
}
