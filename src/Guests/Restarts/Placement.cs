using OvirtSpm.Health;

namespace OvirtSpm.Guests.Restarts;

/// <summary>H31: chooses hosts for guests, one after another: for restarts, for the warnings beforehand, and for commands.</summary>
/// <param name="what">What the hosts receive, for messages.</param>
sealed class Placement(IReadOnlyList<HostStanding> hosts, string what = "restarted guests")
{
    readonly List<HostStanding> receivers = [.. hosts.Where(host => host.Receives)];
    readonly Dictionary<(int Host, bool IsHuge), long> promised = [];

    /// <summary>The lower orders come first. Within an order the largest guests do, because small ones still fit afterwards.</summary>
    public static IEnumerable<WantedGuest> InTurn(IEnumerable<WantedGuest> guests) => guests
        .OrderBy(guest => guest.Order ?? int.MaxValue).ThenByDescending(guest => guest.Memory.Bytes)
        .ThenBy(guest => guest.Name, StringComparer.Ordinal);

    /// <summary>Promises the guest's memory on the first host.</summary>
    /// <returns>The hosts to try, in order, or why there is none.</returns>
    public (List<HostStanding> Targets, string? Why) Place(WantedGuest guest)
    {
        var candidates = hosts.Where(host => guest.Hosts?.Contains(host.Name) != false).ToList();
        var allowed = receivers.FindAll(candidates.Contains);
        if (allowed is [])
        {
            return ([], WhyNoReceiver(guest, candidates));
        }
        // H24: the guest has fitted on its last host.
        var fitting = allowed.FindAll(host => host.Name == guest.Host || LackOf(host, guest) is null);
        if (fitting is [])
        {
            return ([], $"no receiving host has what it needs ({Reasons(allowed, host => LackOf(host, guest)!)})");
        }
        // H25: a host on which the guest has not lasted comes last, unless only its QEMU has crashed there.
        var targets = fitting.Where(host => host.Name == guest.Host || FreeBytes(host, guest) >= guest.Memory.Bytes)
            .OrderBy(host => guest.IsOpen && guest.Attempts.Any(attempt => attempt.Host == host.Name))
            .ThenBy(host => host.Name != guest.Host)
            .ThenByDescending(host => FreeBytes(host, guest))
            .ThenBy(host => host.Id).ToList();
        if (targets is [])
        {
            return ([], $"the receiving hosts have too little {guest.Memory.Kind} left");
        }
        var account = (targets[0].Id, guest.Memory.IsHuge);
        promised[account] = promised.GetValueOrDefault(account) + guest.Memory.Bytes;
        return (targets, null);
    }

    static string? LackOf(HostStanding host, WantedGuest guest) => host.Room!.Unfit?.GetValueOrDefault(guest.Guest);

    static string Reasons(IEnumerable<HostStanding> hosts, Func<HostStanding, string> why) =>
        string.Join("; ", hosts.GroupBy(why).Take(3).Select(same => $"{Words.Names([.. same.Select(host => host.Name)])}: {same.Key}"));

    string WhyNoReceiver(WantedGuest guest, List<HostStanding> candidates)
    {
        var running = candidates.FindAll(host => host.Presence == Presence.Renewing);
        if (running is not [])
        {
            return $"no host receives {what} ({Reasons(running, host => host.Room?.Objection ?? "it does not answer")})";
        }
        if (guest.Hosts is [])
        {
            return $"it is unknown which host has its devices. Name it with 'spm guest set {Shell.Name(guest.Name, "--hosts HOST")}'";
        }
        return guest.Hosts is { } chosen ? $"it may run only on {Words.Names(chosen)}" : "no other host is running";
    }

    long FreeBytes(HostStanding host, WantedGuest guest)
    {
        var (room, isHuge) = (host.Room!, guest.Memory.IsHuge);
        return (isHuge ? room.FreeHugeBytes ?? room.FreeBytes : room.FreeBytes) - promised.GetValueOrDefault((host.Id, isHuge));
    }
}
