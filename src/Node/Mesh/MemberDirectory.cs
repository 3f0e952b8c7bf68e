using OvirtSpm.Node.Roles;

namespace OvirtSpm.Node.Mesh;

/// <summary>The mesh's view of the LUN: member records, host records, host ids and the SPM lease.</summary>
/// <param name="clock">Limits how long callers wait for storage.</param>
/// <param name="speaksTls">The advertised address leads directly to this node's TLS listener, without a proxy.</param>
/// <param name="refusesPlain">Other machines must use TLS.</param>
sealed class MemberDirectory(
    IControlArea controlArea, Membership membership, Func<SpmRole?> role, TimeProvider clock, bool speaksTls = true,
    bool refusesPlain = false)
    : IMeshDirectory
{
    /// <summary>The wait for a read, for example during a handshake. If the storage is slower, the peer has to reconnect.</summary>
    static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(1);

    /// <summary>The limit for asynchronous waits: the lookup of an unknown key, and the publication of this host's record.</summary>
    static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(5);

    /// <summary>Unauthenticated clients can trigger lookups, so lookups share their reads, which are at least this far apart.</summary>
    static readonly TimeSpan LookupInterval = TimeSpan.FromMilliseconds(250);

    readonly MemberRecordStore store = new(controlArea);
    readonly Lock gate = new();
    volatile RecordCopies<MemberRecord>[] known = [];
    Task reading = Task.CompletedTask;
    Task pause = Task.CompletedTask;
    Task? nextLookup;
    HostGeneration? announced;
    bool promisesBeats;
    long lateAt = long.MinValue;
    TaskCompletionSource announcement = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public HostGeneration? Self => membership.IsValid ? new HostGeneration(membership.Identity.HostId, membership.Generation) : null;

    public HostGeneration? Spm => role() switch
    {
        null => null,
        { Term: not null } => Self,
        { Leader: { IsReadable: true, IsFree: false } seen } => new HostGeneration(seen.OwnerId, seen.Generation),
        _ => null,
    };

    /// <inheritdoc cref="MemberRecord.HasSeparateNetworks"/>
    public bool HasSeparateNetworks { get; init; }

    public int Place { get; private set; }

    public Candidate Own => Candidate.Own(membership);

    /// <summary>The records of the other live hosts whose API address this host can use.</summary>
    public List<(HostRecord Host, MemberRecord Member)> Others()
    {
        List<(HostRecord, MemberRecord)> others = [];
        foreach (var host in membership.Keeper?.Hosts.Snapshot() ?? [])
        {
            if (host.Id != membership.Identity.HostId && host.State == HostState.Live
                && RecordOf(new HostGeneration(host.Id, host.Generation)) is { IsClosed: false } member
                && membership.RecordOf(host.Id, host.Generation) is { Url.Length: > 0 } record && IsUsableFromHere(member, record.Url))
            {
                others.Add((record, member));
            }
        }
        return others;
    }

    /// <summary>Whether this host supports TLS, and whether it requires TLS from other machines.</summary>
    public (bool IsSpoken, bool IsNeeded) Tls => (speaksTls, speaksTls && refusesPlain);

    /// <summary>The latest member record of a generation; null if none has been read.</summary>
    public MemberRecord? RecordOf(HostGeneration generation) =>
        generation.Host >= 1 && generation.Host <= known.Length ? known[generation.Host - 1].Of(generation.Generation) : null;

    /// <summary>The latest member record of any generation of a host; null if none has been read.</summary>
    public MemberRecord? NewestOf(int host) => host >= 1 && host <= known.Length ? known[host - 1].Newest : null;

    /// <summary>Returns a host's display name.</summary>
    public string DisplayName(int host) =>
        KnownHost.Label(host, membership.Keeper?.Hosts.Find(host) is { } seen ? membership.RecordOf(host, seen.Generation)?.Name : null);

    /// <summary>Reads from the storage whether a host has released its host id.</summary>
    public async Task<bool> HasLeftAsync(int host) => membership.Keeper is { } keeper && await keeper.PeekAsync(host) is { Timestamp: 0 };

    public Peer? Find(HostGeneration generation) =>
        // Another machine's loopback address leads back here.
        RecordOf(generation) is { IsClosed: false, Address.Length: > 0 } record
        && IsUsableFromHere(record, $"http://{NodeAddress.Bracketed(record.Address)}")
            ? new Peer(generation, record.Address, record.Port) : null;

    public Peer? At(string url) => Uri.TryCreate(url, UriKind.Absolute, out var there) && At(there.IdnHost, there.Port) is { } record
        ? Find(new HostGeneration(record.Host, record.Generation)) : null;

    /// <summary>
    /// Finds a member by the API address in its host record. Ended generations and other machines' loopback addresses are skipped.
    /// </summary>
    public MemberRecord? At(string host, int port) =>
        AllAt(host, port).FirstOrDefault(record => !IsOver(new HostGeneration(record.Host, record.Generation)));

    /// <summary>Finds the member at an address whose host id has expired, and has not been released or acquired again.</summary>
    public MemberRecord? ExpiredAt(string host, int port) => AllAt(host, port).FirstOrDefault(record =>
        membership.Keeper?.Hosts.Find(record.Host) is { State: HostState.Dead } seen && seen.Generation == record.Generation);

    IEnumerable<MemberRecord> AllAt(string host, int port) => known.Select(copies => copies.Newest).OfType<MemberRecord>().Where(record =>
        !record.IsClosed && membership.RecordOf(record.Host, record.Generation) is { Url.Length: > 0 } there
        && OpenConnections.EndOf(there.Url) == (host.ToLowerInvariant(), port) && IsUsableFromHere(record, there.Url));

    bool IsUsableFromHere(MemberRecord member, string url) =>
        member.MachineId == membership.Identity.MachineId || !NodeAddress.IsForOwnHostOnly(url);

    public bool IsOver(HostGeneration generation) =>
        membership.Keeper?.Hosts.Find(generation.Host) is { } seen
        && (seen.Generation > generation.Generation
            || seen.Generation == generation.Generation && seen.State is HostState.Dead or HostState.Free);

    /// <remarks>This host reads the host ids only at its own renewals, so a renewal may be that much older than its discovery.</remarks>
    public bool HasRenewedWithin(HostGeneration generation, TimeSpan time) =>
        membership.Keeper?.Hosts.Find(generation.Host) is { State: HostState.Live } seen && seen.Generation == generation.Generation
        && clock.GetElapsedTime(0) - seen.Since + controlArea.Timing.RenewalInterval < time;

    /// <returns>The host id whose record names this key; null if a read that started after this call finds none.</returns>
    public async ValueTask<int?> HostOfAsync(string key)
    {
        if (HostOf(key) is null)
        {
            var began = clock.GetTimestamp();
            await LookupAsync(WaitLimit);
            if (clock.GetElapsedTime(began) >= WaitLimit - ReadTimeout)
            {
                Volatile.Write(ref lateAt, clock.GetTimestamp());
            }
        }
        return HostOf(key);
    }

    /// <summary>A lookup has just run out of time, so a key that was not found may be a member's.</summary>
    public bool IsLookupLate => Volatile.Read(ref lateAt) is not long.MinValue and var at && clock.GetElapsedTime(at) < WaitLimit;

    /// <remarks>
    /// This blocks a messaging thread, so it waits only for a read that can start immediately. Otherwise Akka reconnects later.
    /// </remarks>
    public bool Knows(string key)
    {
        if (HostOf(key) is null)
        {
            var startsAtOnce = pause.IsCompleted && reading.IsCompleted;
            LookupAsync(startsAtOnce ? ReadTimeout : TimeSpan.Zero).Wait();
        }
        return HostOf(key) is not null;
    }

    /// <summary>Reads the records if no host is known at this address.</summary>
    public Task DiscoverAsync(string host, int port) => At(host, port) is null ? LookupAsync(ReadTimeout) : Task.CompletedTask;

    /// <summary>True if the host at this address is acquiring its host id again, and has not written its new records yet.</summary>
    public bool IsRejoiningAt(string host, int port) =>
        AllAt(host, port).Any(record => membership.Keeper?.Hosts.Find(record.Host)?.Generation > record.Generation);

    public bool IsAnnounced
    {
        get
        {
            lock (gate)
            {
                return Self is { } self && self == announced;
            }
        }
    }

    /// <summary>Waits until the others can find this host's key: its record follows a moment after each join.</summary>
    public Task AnnouncedAsync()
    {
        lock (gate)
        {
            return Self is not { } self || self == announced
                ? Task.CompletedTask
                : Task.WhenAny(announcement.Task, Task.Delay(WaitLimit, clock));
        }
    }

    /// <summary>Rereads the member records, or joins a read that is still in flight.</summary>
    /// <returns>False if the storage does not respond in time.</returns>
    /// <exception cref="IOException">The LUN failed.</exception>
    public async Task<bool> RefreshAsync()
    {
        Task pending;
        lock (gate)
        {
            pending = reading = reading.IsCompleted
                ? ReadAsync(Math.Min(SpmLayout.Hosts, Math.Max(membership.Identity.HostId, membership.Keeper?.Hosts.HighestUsed ?? 0))) : reading;
        }
        if (await Task.WhenAny(pending, Task.Delay(ReadTimeout, clock)) != pending)
        {
            return false;
        }
        await pending;
        return true;
    }

    /// <summary>R58: this host has begun to beat since it wrote its member record.</summary>
    public bool HasBegunToBeat => membership.Keeper is { Beats: true } && !promisesBeats;

    /// <summary>True if this host's member record, as last read, lists its current keys.</summary>
    public bool IsPublished(NodeKey key) => Self is { } self && RecordOf(self) is { IsClosed: false } record && (record.Key, record.NextKey) == (key.Hash, key.NextHash);

    /// <exception cref="IOException">The LUN does not answer.</exception>
    public async Task PublishAsync(string key, string address, int port, int reached, string nextKey = "")
    {
        if (Self is { } self)
        {
            MemberRecord? written = null;
            await membership.PublishMemberAsync(sequence => written = new MemberRecord(
                controlArea.Superblock.Pool, self.Host, self.Generation, sequence, membership.Identity.MachineId, key, address, port,
                reached, NextKey: nextKey, SpeaksTls: speaksTls, RefusesPlain: Tls.IsNeeded)
            {
                Beats = membership.Keeper!.Beats, HasSeparateNetworks = HasSeparateNetworks,
            });
            if (written is not null)
            {
                lock (gate)
                {
                    (announced, promisesBeats) = (self, written.Beats);
                    announcement.SetResult();
                    announcement = new(TaskCreationOptions.RunContinuationsAsynchronously);
                }
            }
        }
    }

    /// <summary>Reads the records of all host ids, for a host that has just joined. Never fails: the host then stays unknown.</summary>
    /// <remarks>A read that is already running does not count: it may have passed the record before that was written.</remarks>
    Task LookupAsync(TimeSpan limit)
    {
        lock (gate)
        {
            return Task.WhenAny(nextLookup ??= NextLookupAsync(), Task.Delay(limit, clock));
        }
    }

    async Task NextLookupAsync()
    {
        await pause.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        for (var isOurs = false; !isOurs;)
        {
            Task running;
            lock (gate)
            {
                isOurs = reading.IsCompleted;
                if (isOurs)
                {
                    (nextLookup, pause, reading) = (null, Task.Delay(LookupInterval), ReadNewcomersAsync());
                }
                running = reading;
            }
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>A host's address is in its host record, which is otherwise reread only now and then.</summary>
    async Task ReadNewcomersAsync()
    {
        await ReadAsync(SpmLayout.Hosts);
        var members = known.Select(copies => copies.Newest).OfType<MemberRecord>();
        if (members.Any(record => !record.IsClosed && membership.RecordOf(record.Host, record.Generation) is null))
        {
            await membership.RefreshRecordsAsync();
        }
    }

    async Task ReadAsync(int highest)
    {
        // Yield first: the caller may hold a lock, and the first read blocks to open the device.
        await Task.Yield();
        known = await store.ReadUpToAsync(highest);
        Place = known.Take(membership.Identity.HostId - 1).Count(copies => copies.Newest is { IsClosed: false });
    }

    /// <summary>Finds the host that has a key. Closed records and generations that have ended do not count.</summary>
    int? HostOf(string key) => known.Select(copies => copies.Newest).FirstOrDefault(record =>
        record is { IsClosed: false } && (record.Key == key || record.NextKey == key)
        && !IsOver(new HostGeneration(record.Host, record.Generation)))?.Host;
}
