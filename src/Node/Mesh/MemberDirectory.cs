using OvirtSpm.Node.Roles;

namespace OvirtSpm.Node.Mesh;

/// <summary>The mesh's view of the LUN: member records, host records, host ids and the SPM lease.</summary>
/// <param name="clock">Limits how long callers wait for storage.</param>
/// <param name="speaksTls">Whoever asks this host at the address that it tells reaches its own TLS.</param>
/// <param name="refusesPlain">Other machines are answered in no other way.</param>
sealed class MemberDirectory(
    IControlArea ground, Membership membership, Func<SpmRole?> role, TimeProvider clock, bool speaksTls = true, bool refusesPlain = false)
    : IMeshDirectory
{
    /// <summary>In the middle of a handshake; storage that takes longer makes the other side ask again.</summary>
    static readonly TimeSpan LookLimit = TimeSpan.FromSeconds(1);

    /// <summary>For waits that block no thread: a lookup of an unknown key, and this host's own record.</summary>
    static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(5);

    /// <summary>Any stranger can cause a lookup, so lookups share their reads, and those are this far apart.</summary>
    static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(250);

    readonly MemberRecordStore store = new(ground);
    readonly Lock gate = new();
    volatile RecordCopies<MemberRecord>[] known = [];
    Task reading = Task.CompletedTask;
    Task pause = Task.CompletedTask;
    Task? nextLook;
    HostGeneration? announced;
    TaskCompletionSource announcement = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public HostGeneration? Self => membership.IsValid ? new HostGeneration(membership.Identity.HostId, membership.Generation) : null;

    public HostGeneration? Spm => role() switch
    {
        null => null,
        { Term: not null } => Self,
        { Leader: { IsReadable: true, IsFree: false } seen } => new HostGeneration(seen.OwnerId, seen.Generation),
        _ => null,
    };

    public IReadOnlyList<Peer> Others =>
    [
        .. (membership.Keeper?.Hosts.Snapshot() ?? []).Where(host => host.Id != membership.Identity.HostId && host.State == HostState.Live)
            .Select(host => Find(new HostGeneration(host.Id, host.Generation))).OfType<Peer>(),
    ];

    /// <summary>This host answers over TLS, and other machines in no other way.</summary>
    public (bool IsSpoken, bool IsNeeded) Tls => (speaksTls, speaksTls && refusesPlain);

    /// <summary>What another host wrote last; null for one that says nothing.</summary>
    public MemberRecord? RecordOf(HostGeneration life) =>
        life.Host >= 1 && life.Host <= known.Length ? known[life.Host - 1].Of(life.Generation) : null;

    /// <summary>For people.</summary>
    public string Call(int host) => KnownHost.Call(host, membership.Keeper?.Hosts.Find(host) is { } seen ? membership.RecordOf(host, seen.Generation)?.Name : null);

    public bool MayLead(HostGeneration life) => membership.RecordOf(life.Host, life.Generation)?.Maintenance == false;

    public Peer? Find(HostGeneration life) =>
        // Another machine's loopback address leads back here.
        RecordOf(life) is { IsClosed: false, Address.Length: > 0 } record
        && IsUsableFromHere(record, $"http://{NodeAddress.Bracketed(record.Address)}")
            ? new Peer(life, record.Address, record.Port) : null;

    public Peer? At(string url) => Uri.TryCreate(url, UriKind.Absolute, out var there) && At(there.IdnHost, there.Port) is { } record
        ? Find(new HostGeneration(record.Host, record.Generation)) : null;

    /// <summary>By the address in its host record. Of two lives there, or two machines whose loopback it is, the one that lives and that this host reaches.</summary>
    public MemberRecord? At(string host, int port) => known.Select(copies => copies.Newest).FirstOrDefault(record =>
        record is { IsClosed: false } && membership.RecordOf(record.Host, record.Generation) is { Url.Length: > 0 } there
        && HasEndpoint(there.Url, host, port) && !IsOver(new HostGeneration(record.Host, record.Generation))
        && IsUsableFromHere(record, there.Url));

    static bool HasEndpoint(string url, string host, int port) => Uri.TryCreate(url, UriKind.Absolute, out var uri)
        && uri.Port == port && uri.IdnHost.Equals(host, StringComparison.OrdinalIgnoreCase);

    bool IsUsableFromHere(MemberRecord member, string url) =>
        member.MachineId == membership.Identity.MachineId || !NodeAddress.IsForOwnHostOnly(url);

    public bool IsOver(HostGeneration life) =>
        membership.Keeper?.Hosts.Find(life.Host) is { } seen
        && (seen.Generation > life.Generation || seen.Generation == life.Generation && seen.State is HostState.Dead or HostState.Free);

    /// <returns>The host id whose record names this key; null if a read that started after this call finds none.</returns>
    public async ValueTask<int?> HostOfAsync(string key)
    {
        if (HostOf(key) is null)
        {
            await LookAsync(WaitLimit);
        }
        return HostOf(key);
    }

    /// <remarks>Blocks a thread that carries messages, so it waits only for a read that can start at once. Akka connects again.</remarks>
    public bool Knows(string key)
    {
        if (HostOf(key) is null)
        {
            var startsAtOnce = pause.IsCompleted && reading.IsCompleted;
            LookAsync(startsAtOnce ? LookLimit : TimeSpan.Zero).Wait();
        }
        return HostOf(key) is not null;
    }

    /// <summary>Reads the records if no host is known at this address.</summary>
    public Task LookForAsync(string host, int port) => At(host, port) is null ? LookAsync(LookLimit) : Task.CompletedTask;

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

    /// <summary>Reads what hosts say, unless storage still owes the answer to the last time.</summary>
    /// <returns>False when it does not answer in time.</returns>
    /// <exception cref="IOException">The LUN failed.</exception>
    public async Task<bool> RefreshAsync()
    {
        Task looking;
        lock (gate)
        {
            looking = reading = reading.IsCompleted
                ? ReadAsync(Math.Min(SpmLayout.Hosts, Math.Max(membership.Identity.HostId, membership.Keeper?.Hosts.HighestUsed ?? 0))) : reading;
        }
        if (await Task.WhenAny(looking, Task.Delay(LookLimit, clock)) != looking)
        {
            return false;
        }
        await looking;
        return true;
    }

    /// <summary>This host's record is on the LUN as it was written last.</summary>
    public bool IsPublished(NodeKey key) => Self is { } self && RecordOf(self) is { IsClosed: false } record && (record.Key, record.NextKey) == (key.Hash, key.NextHash);

    /// <exception cref="IOException">The LUN does not answer.</exception>
    public async Task PublishAsync(string key, string address, int port, int reached, string nextKey = "")
    {
        if (Self is { } self)
        {
            MemberRecord? written = null;
            await membership.PublishMemberAsync(sequence => written = new MemberRecord(
                ground.Superblock.Pool, self.Host, self.Generation, sequence, membership.Identity.MachineId, key, address, port, reached,
                NextKey: nextKey, SpeaksTls: speaksTls, RefusesPlain: Tls.IsNeeded, SparesDeposed: true, FollowsStorageChanges: true)
                { MapsOversized = true });
            if (written is not null)
            {
                lock (gate)
                {
                    announced = self;
                    announcement.SetResult();
                    announcement = new(TaskCreationOptions.RunContinuationsAsynchronously);
                }
            }
        }
    }

    /// <summary>Reads the records of all host ids, for a host that has just joined. Never fails: the host then stays unknown.</summary>
    /// <remarks>A read that is already running does not count: it may have passed the record before that was written.</remarks>
    Task LookAsync(TimeSpan limit)
    {
        lock (gate)
        {
            return Task.WhenAny(nextLook ??= NextLookAsync(), Task.Delay(limit, clock));
        }
    }

    async Task NextLookAsync()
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
                    (nextLook, pause, reading) = (null, Task.Delay(LookPause), ReadAsync(SpmLayout.Hosts));
                }
                running = reading;
            }
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    async Task ReadAsync(int highest)
    {
        // Whoever asks may hold a lock, and the first time the device is opened.
        await Task.Yield();
        var read = await store.ReadUpToAsync(highest);
        known = [.. read, .. known.Skip(highest)];
    }

    /// <summary>Of whatever life: a host keeps its key. One that is dead or has left shows nothing.</summary>
    int? HostOf(string key) => known.Select(copies => copies.Newest).FirstOrDefault(record =>
        record is { IsClosed: false } && (record.Key == key || record.NextKey == key)
        && !IsOver(new HostGeneration(record.Host, record.Generation)))?.Host;
}
