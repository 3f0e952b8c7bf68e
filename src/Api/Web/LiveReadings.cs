using System.Collections.Concurrent;
using OvirtSpm.Health;

namespace OvirtSpm.Api.Web;

/// <summary>Polls the pool for the web UI, until it is disposed.</summary>
sealed class LiveReadings(IPoolSource pool, SpaceHistory space, TimeProvider clock) : IDisposable
{
    const string Hosts = "the hosts", Spm = "the SPM", Others = "other hosts", Volumes = "the volumes", Events = "the events";

    const string NotRead = "the first reading is still running";

    /// <summary>This node's state comes from memory, so it can be polled often enough to show disks growing.</summary>
    static readonly TimeSpan OwnInterval = TimeSpan.FromSeconds(1);

    /// <summary>The SPM is polled more often than other hosts, because it reports the pool's space and tasks.</summary>
    static readonly TimeSpan LeaderInterval = TimeSpan.FromSeconds(2);

    static readonly TimeSpan OthersInterval = TimeSpan.FromSeconds(5);

    /// <summary>The interval for host records and recent events, which take a few small reads.</summary>
    static readonly TimeSpan RecordsInterval = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Listing thousands of volumes reads megabytes from the LUN. Leases are renewed there every 2 T + 0.5 s, and a delayed renewal counts
    /// as slow storage. The pause is therefore 50 times the duration of the last listing, but at least this long. Meanwhile, the hosts
    /// report which volumes grow.
    /// </summary>
    static readonly TimeSpan VolumesInterval = TimeSpan.FromSeconds(5);

    const int VolumesShare = 50;

    /// <summary>Caps the pause, because one read that hung does not predict the next.</summary>
    static readonly TimeSpan LongestVolumesPause = TimeSpan.FromMinutes(1);

    /// <summary>A LUN that takes longer than this is shown as unresponsive. A listing takes as long as the pool is large.</summary>
    static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(3), ListingTimeout = TimeSpan.FromSeconds(20);

    static readonly EventsRequest LastEvents = new(Limit: 15);

    readonly Lock drawing = new();
    readonly ConcurrentDictionary<int, HostAnswer> answers = [];
    readonly ConcurrentDictionary<int, HostLoadReply?> loads = [];
    readonly ConcurrentDictionary<string, string> troubles =
        new() { [Hosts] = NotRead, [Spm] = NotRead, [Others] = NotRead, [Volumes] = NotRead };
    readonly LostGuests lost = new();
    readonly SemaphoreSlim listing = new(1);
    readonly CancellationTokenSource ended = new();
    readonly long startedAt = clock.GetTimestamp();
    IReadOnlyList<HostReply> hosts = pool.KnownHosts();
    IReadOnlyList<DefinitionReply> records = [];
    DiskIndex? disks;
    TimeSpan volumesPause = VolumesInterval;
    long drawnAt = clock.GetTimestamp();

    public LiveRows Rows { get; } = new();

    /// <summary>Not even this node's own state can be read, so the rows cannot tell that they are old.</summary>
    public bool IsStuck => clock.GetElapsedTime(drawnAt) > 3 * ReadTimeout;

    public static LiveReadings Start(IPoolSource pool, SpaceHistory space, TimeProvider clock)
    {
        var readings = new LiveReadings(pool, space, clock);
        _ = Task.Run(readings.ReadAsync);
        return readings;
    }

    /// <summary>Reads at once what a user's change may have altered, so that the page shows it together with the success.</summary>
    /// <remarks>A host or a LUN that hangs delays that only until the page can report it.</remarks>
    public Task RefreshAsync() => Task.WhenAll(
        WaitAsync(TryAsync(Volumes, ReadVolumesAsync), ListingTimeout),
        WaitAsync(Task.WhenAll(TryAsync(Hosts, ReadHostsAsync), TryAsync(Others, () => AskAsync(_ => true))), ReadTimeout));

    /// <summary>The rows of whole pictures. A half of one would show a verdict beside the rows that it contradicts.</summary>
    public (long Seen, string? Text) Since(long seen)
    {
        lock (drawing)
        {
            return Rows.Since(seen);
        }
    }

    public void Dispose() => ended.Cancel();

    async Task ReadAsync()
    {
        _ = RepeatAsync("this node", OwnInterval, () => Task.CompletedTask);
        _ = RepeatAsync(Events, RecordsInterval, ReadEventsAsync);
        _ = RepeatVolumesAsync();
        // The other hosts' addresses are in their records.
        var first = TryAsync(Hosts, ReadHostsAsync);
        await WaitAsync(first, ReadTimeout);
        _ = RepeatAsync(Spm, LeaderInterval, () => AskAsync(host => host.Role == "spm"));
        _ = RepeatAsync(Others, OthersInterval, () => AskAsync(host => host.Role != "spm"));
        await first;
        await PauseAsync(RecordsInterval);
        await RepeatAsync(Hosts, RecordsInterval, ReadHostsAsync);
    }

    async Task RepeatAsync(string what, TimeSpan pause, Func<Task> read)
    {
        while (!ended.IsCancellationRequested)
        {
            await TryAsync(what, read);
            await PauseAsync(pause);
        }
    }

    /// <summary>The guests' records are read with the volumes, so a start or a stop on any host ends the pause early.</summary>
    async Task RepeatVolumesAsync()
    {
        while (!ended.IsCancellationRequested)
        {
            var before = Watched();
            await TryAsync(Volumes, ReadVolumesAsync);
            var listedAt = clock.GetTimestamp();
            do
            {
                await PauseAsync(VolumesInterval);
            }
            while (!ended.IsCancellationRequested && clock.GetElapsedTime(listedAt) < volumesPause && before.SetEquals(Watched()));
        }

        HashSet<string> Watched() =>
            [.. answers.SelectMany(answer => answer.Value.Report?.Guests ?? [], (answer, guest) => $"{answer.Key}/{guest.Name}")];
    }

    async Task PauseAsync(TimeSpan time) =>
        await Task.Delay(time, clock, ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    async Task WaitAsync(Task work, TimeSpan limit) =>
        await work.WaitAsync(limit, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    async Task TryAsync(string what, Func<Task> read)
    {
        try
        {
            await read();
            troubles.TryRemove(what, out _);
            Draw();
        }
        // Catch everything: viewers must be warned that the data is stale.
        catch (Exception failed)
        {
            Defects.Note(failed, "a reading for the web UI");
            troubles[what] = failed.Message;
        }
    }

    /// <summary>
    /// Shows a warning while a read hangs. On a LUN that has lost its paths, a read may take minutes to fail, or never return.
    /// </summary>
    async Task<T> OfLunAsync<T>(string what, Task<T> read)
    {
        var limit = what == Volumes ? ListingTimeout : ReadTimeout;
        await WaitAsync(read, limit);
        if (!read.IsCompleted)
        {
            troubles[what] = $"the LUN has not responded for {limit.TotalSeconds:0} s";
        }
        return await read;
    }

    void Draw()
    {
        lock (drawing)
        {
            // The first picture waits a little for all readings. Later, health reports the missing ones.
            if (troubles.Values.Contains(NotRead) && clock.GetElapsedTime(startedAt) < ReadTimeout)
            {
                return;
            }
            var own = pool.Own();
            answers[own.Status.HostId] = new HostAnswer(own, null);
            var running = hosts.Where(host => host.MayAnswer()).Select(host => host.HostId).Append(own.Status.HostId);
            var answered = answers.IntersectBy(running, one => one.Key).ToDictionary();
            var state = new PoolState(own, hosts, answered, clock.GetUtcNow())
            {
                Disks = disks, Records = records, Unread = troubles.ToDictionary(),
            };
            Rows.Put("history", space.Samples);
            PoolPicture.Draw(Rows, state with { Lost = lost.Update(state) }, loads);
            drawnAt = clock.GetTimestamp();
        }
    }

    async Task ReadHostsAsync()
    {
        hosts = await OfLunAsync(Hosts, pool.HostsAsync());
        loads[pool.Own().Status.HostId] = await pool.LoadAsync(null);
    }

    Task AskAsync(Func<HostReply, bool> filter)
    {
        var self = pool.Own().Status.HostId;
        return ManyHosts.ForEachAsync(hosts.Where(host => host.HostId != self && filter(host)), async host =>
        {
            if (ended.IsCancellationRequested || await HostAnswer.AskAsync(pool, host, clock) is not { } answer)
            {
                answers.TryRemove(host.HostId, out var _);
                loads.TryRemove(host.HostId, out var _);
                return;
            }
            answers[host.HostId] = answer with { HasLeft = answer.Report is null && await HasLeftAsync(host) };
            loads[host.HostId] = answer.Report is null ? null : await pool.LoadAsync(host);
        }, clock);
    }

    async Task<bool> HasLeftAsync(HostReply host) =>
        await OfLunAsync(Hosts, pool.HeldHostIdsAsync()) is { } held && !held.Contains(host.HostId);

    async Task ReadEventsAsync()
    {
        var events = await OfLunAsync(Events, pool.EventsAsync(LastEvents));
        var names = disks?.Names ?? VolumeNames.None;
        Rows.Put("events", events.Select(one => one with { Text = names.Apply(one.Text, isPast: true) }).ToList());
    }

    async Task ReadVolumesAsync()
    {
        await listing.WaitAsync();
        var began = clock.GetTimestamp();
        try
        {
            var volumes = await OfLunAsync(Volumes, ListVolumesAsync());
            var registered = await OfLunAsync(Volumes, pool.DefinitionsAsync());
            (records, disks) = (registered, new DiskIndex(volumes));
            Rows.Put("volumes", DiskSummary.Of(volumes).Select(disk => (disk.Top.Volume, (object)VolumeRow.Of(disk))));
        }
        finally
        {
            listing.Release();
            volumesPause = TimeSpan.FromSeconds(Math.Clamp(
                clock.GetElapsedTime(began).TotalSeconds * VolumesShare, VolumesInterval.TotalSeconds, LongestVolumesPause.TotalSeconds));
        }
    }

    /// <summary>In a directory, the present sizes cost a request for each volume. The hosts report those of the active ones.</summary>
    async Task<IReadOnlyList<VolumeReply>> ListVolumesAsync()
    {
        var volumes = await pool.VolumesAsync(disks is null ? new ListVolumesRequest() : ListVolumesRequest.WithoutSizes);
        var hasRested = volumes.Any(volume => volume.ActiveOn is [] && disks?.Find(volume.Volume)?.ActiveOn is [_, ..]);
        return hasRested && pool.Own().Status.Kind == "file" ? await pool.VolumesAsync(new ListVolumesRequest()) : volumes;
    }
}
