using System.Xml.Linq;
using OvirtSpm.Coordination;
using OvirtSpm.Health;

namespace OvirtSpm.Guests.Restarts;

/// <inheritdoc cref="IRunningGuests"/>
sealed class RunningGuests(LiveHost host, DiskSources sources, GuestFit fit, GuestFolder folder) : IRunningGuests
{
    /// <summary>By then, the destination has the guest's QEMU, and counts its memory itself.</summary>
    static readonly TimeSpan PromiseLasts = TimeSpan.FromMinutes(1);

    /// <summary>The guests of an evacuation choose one after another, so that each sees the promises to the others.</summary>
    readonly SemaphoreSlim choosing = new(1);

    readonly Dictionary<Guid, (RunningGuestReply Guest, int Host, long At)> promises = [];

    /// <summary>Guests outlive libvirtd, so its files are read.</summary>
    public List<DomainXml> Read() =>
        LibvirtFiles.In(LibvirtFiles.RunningFolder(folder.Root), "*.xml").FindAll(one => !LibvirtFiles.HasExited(folder.Root, one.Name));

    public RunningGuestsReply List() => new(Read().ConvertAll(Describe), LibvirtFiles.Saved(folder.Root).ConvertAll(saved => saved.Name));

    public async Task<List<HostReply>> ChooseAsync(
        string guest, IReadOnlyList<string>? allowed, string? to, bool force, Action<string> note)
    {
        var running = LibvirtFiles.TryRead(LibvirtFiles.StatusFile(folder.Root, guest))
            ?? throw Refusal.Conflict($"guest '{guest}' cannot migrate, because it has stopped.");
        var found = await sources.ResolveAsync(running);
        var demand = await GuestDemand.OfAsync(running, disk => found.ContainsKey(disk.Target), fit) with { Hosts = allowed };
        if (force)
        {
            demand = demand with { Needs = [.. demand.Needs.Where(need => need.Kind != NeedKind.Cpu)] };
        }
        else if (demand.Obstacle is { } obstacle)
        {
            throw Refusal.Conflict($"guest '{guest}' cannot migrate, because {obstacle}. --force leaves the decision to libvirt.");
        }
        var disks = new XElement("domain", new XElement("name", guest), new XElement("uuid", running.Uuid),
            new XElement("devices", found.Values.Select(disk => XElement.Parse(disk.Source.Portable))));
        var request = new FitRequest([GuestNeed.Libvirt.Text, .. demand.Needs.Select(need => need.Text)]) { Disks = $"{disks}" };
        var targets = await PlaceAsync(demand, request, to);
        foreach (var drive in demand.LostMedia)
        {
            await EjectAsync(running, drive);
            note($"the medium in {drive.Target} of guest '{guest}' was ejected, because {drive.Layers[0].Path} does not exist any more");
        }
        return targets;
    }

    static RunningGuestReply Describe(DomainXml guest)
    {
        var memory = GuestMemory.Of(guest);
        return new(guest.Uuid, guest.Name, memory.Bytes, memory.IsHuge);
    }

    async Task<List<HostReply>> PlaceAsync(GuestDemand demand, FitRequest request, string? to)
    {
        var members = await host.Node().HostsAsync();
        List<HostReply> asked = to is null ? [.. members.Where(one => one.HostId != host.Id && one.MayAnswer())]
            : [MigrationHosts.Find(members, to)];
        using var turn = await choosing.EnterAsync();
        foreach (var (guest, _) in promises.Where(one => host.Clock.GetElapsedTime(one.Value.At) > PromiseLasts).ToList())
        {
            promises.Remove(guest);
        }
        promises.Remove(demand.Running.Uuid);
        var expected = promises.Values.ToLookup(promise => promise.Host, promise => promise.Guest);
        var answers = await ManyHosts.AskAsync<HostReply, (HostReply Host, FitReply? Fit)>(asked, async other =>
            (other, await DestinationCheck.TryAskAsync(host, other, request with { Expected = [.. expected[other.HostId]] })), host.Clock);
        var isInService = answers.Any(answer => answer.Fit is { IsInMaintenance: false, Load.HasLibvirt: true } ready
            && !ready.Missing.Contains(GuestNeed.Libvirt.Text));
        Refusal Obstacle(string text) => new(RefusalCode.Conflict, text) { Reason = isInService ? null : IMigrationSource.OfDestination };
        if (to is null)
        {
            (asked, var none) = DestinationCheck.Place(demand, answers);
            if (none is not null)
            {
                throw Obstacle($"guest '{demand.Name}' cannot migrate, because {none}.");
            }
        }
        else if (DestinationCheck.ObstacleOf(demand, asked[0], answers[0].Fit) is var (why, remedy))
        {
            throw Obstacle($"guest '{demand.Name}' cannot migrate to '{asked[0].Name}', because {why}. {remedy}.");
        }
        promises[demand.Running.Uuid] = (Describe(demand.Running), asked[0].HostId, host.Clock.GetTimestamp());
        return asked;
    }

    async Task EjectAsync(DomainXml running, DomainDisk drive)
    {
        try
        {
            await host.Libvirt.DetachAsync(running.Uuid, DomainPart.Running, drive);
        }
        catch (Refusal locked)
        {
            throw Refusal.Conflict($"guest '{running.Name}' cannot migrate, because {drive.Layers[0].Path} does not exist any more, and "
                + $"{drive.Target} was not ejected: {locked.Message.TrimEnd('.')}. Unmount it in the guest, or shut the guest down.");
        }
    }
}
