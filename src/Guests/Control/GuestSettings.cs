using OvirtSpm.Health;

namespace OvirtSpm.Guests.Control;

/// <summary>Changes how the pool starts a guest, and with which hardware. That needs no libvirt, so it works on any host.</summary>
sealed class GuestSettings(LiveHost host, DefinitionStore store, HardwareChange hardware, GuestFolder folder)
{
    public async Task<DefinitionReply> ChangeAsync(RegisteredGuest guest, GuestSettingsRequest request)
    {
        var what = $"guest '{guest.Name}' was not changed";
        Check(request, what);
        var members = await host.Node().HostsAsync();
        // A guest that was restored from another pool may already have a host that this one lacks.
        var present = AllowedHosts.Of(guest.Valid) ?? [];
        var hosts = request.Hosts?.Select(name => present.Contains(name) ? name : NameOf(name, members, what)).Distinct().ToList();
        var (before, notes) = (guest.Describe(), new GuestNotes());
        if (request.ChangesDefinition)
        {
            guest = await hardware.RunAsync(guest, request, notes);
        }
        guest = await store.ChangeAsync(guest, now => Apply(now.Valid, request, hosts));
        store.TellSpm(guest);
        if (members.FirstOrDefault(one => one.Name == guest.Valid.Host && one.HostId != host.Id) is { Url: [_, ..] url })
        {
            store.Tell(url, guest);
        }
        if (request.Restart == true)
        {
            notes.Warnings.AddRange(AllowedHosts.NotesOnMarking(guest));
        }
        if ((request.Autostart is not null || request.Order is not null) && guest.Valid is { StartsAtBoot: true, Order: not null })
        {
            notes.Warnings.Add("libvirt's autostart ignores the order. To keep the order after a shutdown of the hosts, use "
                + "'--restart on --autostart off'");
        }
        return notes.AddTo(guest.Describe().ComparedWith(before));
    }

    void Check(GuestSettingsRequest request, string what)
    {
        if (request == new GuestSettingsRequest())
        {
            throw Refusal.Invalid("no change was specified. Give --memory, --cpus, --restart, --autostart, --order or --hosts.");
        }
        if (request.Order is < 0 or > GuestSettingsRequest.HighestOrder || request is { Order: not null, RemovesOrder: true })
        {
            throw Refusal.Invalid($"{what}: the order must be a number from 0 to {GuestSettingsRequest.HighestOrder}, or none.");
        }
        if (request.Autostart is not null && folder.Manager is { } manager)
        {
            throw Refusal.Conflict($"{what}: {manager} manages this host, and decides which guests start.");
        }
    }

    static string NameOf(string? given, IReadOnlyList<HostReply> members, string what)
    {
        var nodes = members.Where(member => member.Url is [_, ..]).ToList();
        var found = nodes.Find(member => member.Name == given?.Trim()) ?? nodes.Find(member => $"{member.HostId}" == given?.Trim());
        return found?.Name ?? throw Refusal.NotFound(
            $"{what}: its domain has no host '{given}'. It has {Words.Names(nodes.ConvertAll(member => member.Name))}.");
    }

    static GuestRecord Apply(GuestRecord record, GuestSettingsRequest request, List<string>? hosts)
    {
        if (request.Restart is { } isMarked)
        {
            record = RestartMark.With(record, isMarked);
        }
        return record with
        {
            StartsAtBoot = request.Autostart ?? record.StartsAtBoot, Order = request.RemovesOrder ? null : request.Order ?? record.Order,
            Hosts = hosts ?? record.Hosts, Home = request.Home == "" ? null : request.Home ?? record.Home,
        };
    }
}
