namespace OvirtSpm.Guests.Store;

/// <summary>H32: the hosts on which the pool may start a guest.</summary>
/// <remarks>Another host may have other data in the same directory, or another device at the same address.</remarks>
static class AllowedHosts
{
    /// <returns>Null for all hosts. It is empty for a guest from an archive that does not name the host of its devices.</returns>
    public static IReadOnlyList<string>? Of(GuestRecord record)
    {
        if (record.Hosts is { } chosen)
        {
            return chosen is [] ? null : chosen;
        }
        if (!DefinitionFacts.Of(record).UsesHost)
        {
            return null;
        }
        return (record.DeviceHost ?? record.Host) is { } own ? [own] : [];
    }

    /// <summary>Stores the host of the guest's directories and devices, so that a run elsewhere does not change it.</summary>
    /// <param name="formerHost">The guest's host before this change of its record.</param>
    public static GuestRecord Bind(GuestRecord record, string? formerHost) => record with
    {
        DeviceHost = DefinitionFacts.Of(record).UsesHost ? record.DeviceHost ?? formerHost ?? record.Host : null,
    };

    /// <returns>Null if the host is allowed.</returns>
    public static string? WhyNot(RegisteredGuest guest, string host) =>
        Of(guest.Valid) is { } hosts && !hosts.Contains(host) ? Advice.AllowHost(guest.Name, hosts, host) : null;

    public static IEnumerable<string> NotesOnMarking(RegisteredGuest guest)
    {
        if (guest.Valid.Hosts is null && Of(guest.Valid) is [var own])
        {
            yield return $"guest '{guest.Name}' uses a device or directory of its host, so it is restarted only on '{own}'. If other hosts "
                + $"have the same one, allow them with 'spm guest set {guest.Word} --hosts HOST,HOST'";
        }
    }
}
