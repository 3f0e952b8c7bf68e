namespace OvirtSpm.Guests.Runs;

/// <summary>A registered guest that should run, or whose record still has an open run.</summary>
/// <param name="Run">The id of its last run.</param>
/// <param name="Host">The host of that run.</param>
sealed record WantedGuest(Guid Guest, string Name, Guid Run, string Host)
{
    public bool IsMarked { get; init; }

    /// <summary>The <see cref="DownCause"/>; null while the run is open.</summary>
    public string? Down { get; init; }

    public bool IsStopWanted { get; init; }

    /// <inheritdoc cref="GuestRecord.Outside"/>
    public string? Outside { get; init; }

    public int? Order { get; init; }

    /// <inheritdoc cref="AllowedHosts.Of"/>
    public IReadOnlyList<string>? Hosts { get; init; }

    public GuestMemory Memory { get; init; }

    /// <summary>The hosts that have the run's disks for writing. Null if all of its disks are in other domains.</summary>
    public IReadOnlyList<string>? Writers { get; init; }

    /// <summary>The attempts that count against its next start. A start after an orderly shutdown has none.</summary>
    public IReadOnlyList<RestartAttempt> Attempts { get; init; } = [];

    /// <summary>What its last host has said about it. Null if that host was not asked, or has not answered.</summary>
    public RestartReply? Answer { get; init; }

    /// <summary>For how long the SPM has known that the guest is not as it is wanted.</summary>
    public TimeSpan DownFor { get; init; }

    public bool IsOpen => Down is null;

    /// <summary>The pool starts it by itself. An unmarked guest is down with its host only if it has autostart.</summary>
    public bool IsStartedByPool => !IsStopWanted && (IsMarked || Down is DownCause.WithHost or DownCause.Saved);

    public static WantedGuest? Of(RegisteredGuest guest)
    {
        if (guest.Record is not { IsMoving: false, Host: { } host } record || record is { IsRunning: false, Down: null })
        {
            return null;
        }
        var wanted = new WantedGuest(guest.Uuid, guest.Name, record.Run, host)
        {
            IsMarked = RestartMark.IsIn(record), Down = record.IsRunning ? null : record.Down, IsStopWanted = record.IsStopWanted,
            Outside = record.Outside, Order = record.Order, Attempts = record.NeedsAttempt() ? record.Restarts ?? [] : [],
        };
        if (!wanted.IsStartedByPool)
        {
            return wanted;
        }
        return wanted with { Memory = DefinitionFacts.Of(guest.Valid).Memory, Hosts = AllowedHosts.Of(record) };
    }

    /// <summary>Lists the volumes only if a guest is wanted.</summary>
    public static async Task<List<WantedGuest>> AmongAsync(IEnumerable<RegisteredGuest> guests, IStoragePool node)
    {
        ILookup<string, VolumeReply>? volumes = null;
        List<WantedGuest> wanted = [];
        foreach (var guest in guests)
        {
            if (Of(guest) is { } one)
            {
                volumes ??= (await node.AskAsync(ListVolumesRequest.WithoutSizes)).ToLookup(volume => volume.DiskId);
                wanted.Add(one with { Writers = WritersOf(guest, volumes) });
            }
        }
        return wanted;
    }

    /// <param name="volumes">The domain's volumes, by the ids of their disks.</param>
    /// <inheritdoc cref="Writers"/>
    static IReadOnlyList<string>? WritersOf(RegisteredGuest guest, ILookup<string, VolumeReply> volumes)
    {
        var disks = guest.Record!.RunDisks?.Select(id => $"{id}") ?? guest.Describe().Disks;
        var own = disks.SelectMany(disk => volumes[disk]).ToList();
        // A host whose map is unreadable may be a writer.
        var writers = own.SelectMany(ActiveHost.Of).Where(user => user.Use is ActiveHost.Write or ActiveHost.Unreadable);
        return own is [] ? null : [.. writers.Select(user => user.Host).Distinct()];
    }
}
