namespace OvirtSpm.Workflows.Backups;

/// <summary>A disk that a backup considers.</summary>
/// <param name="WatchedAs">The name of the watched guest that has it open.</param>
/// <param name="Guests">The libvirt guests that write to it when they run.</param>
sealed record BackupDisk(DomainSurvey Domain, VolumeReply Top, string? WatchedAs, IReadOnlyList<GuestUserReply> Guests)
{
    public string Name => Top.Alias ?? Top.Volume;

    public string Url => Domain.Node.Url;

    public bool IsLocal => LocalDomain.Is(Domain.Status.Kind);

    public bool IsWrittenHere => Domain.IsWrittenHere(Top);

    /// <summary>Also true while the disk waits for its LUN. No other host saves it then, so its backup has to fail here.</summary>
    public bool IsHeldHere =>
        IsWrittenHere || ActiveHost.Of(Top).Any(user => user.HostId == Domain.Status.HostId && user.Use == ActiveHost.Write);

    /// <summary>The guests that this host runs, defines, or was the last to run.</summary>
    public IEnumerable<GuestUserReply> OwnGuests =>
        Guests.Where(guest => guest.Libvirt is not null || (guest.Host ?? Domain.Status.Name) == Domain.Status.Name);

    public bool HasGuest(string name) => WatchedAs == name || Guests.Any(guest => guest.Name == name || $"{guest.Uuid}" == name);

    public bool SharesGuestWith(BackupDisk other) => GuestKeys().Intersect(other.GuestKeys()).Any();

    /// <summary>Equal for two disks of one guest.</summary>
    public IEnumerable<string> GuestKeys() =>
        Guests.Select(guest => $"{guest.Uuid}").Concat(WatchedAs is null ? [] : [$"watched {WatchedAs}"]);
}
