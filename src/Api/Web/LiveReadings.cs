using System.Collections.Concurrent;
using OvirtSpm.Health;

namespace OvirtSpm.Api.Web;

/// <summary>Polls the pool for the web UI. All viewers share the results, and polling stops when there are none.</summary>
sealed class LiveReadings(IPoolSource pool, TimeProvider clock)
{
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

    /// <summary>A LUN that takes longer than this is shown as unresponsive.</summary>
    static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(3);

    static readonly EventsRequest LastEvents = new(Limit: 15);

    readonly Lock gate = new(), drawing = new();
    readonly ConcurrentDictionary<int, HostAnswer> answers = [];
    readonly ConcurrentDictionary<int, HostLoadReply?> loads = [];
    readonly ConcurrentDictionary<string, string> troubles = [];
    readonly LostGuests lost = new();
    readonly SemaphoreSlim listing = new(1);
    IReadOnlyList<HostReply>? hosts;
    DiskIndex? disks;
    TaskCompletionSource drawn = new();
    CancellationTokenSource? reading;
    long volumesNext;
    int viewers, self;

    public LiveRows Rows { get; } = new();

    public SpaceHistory Space { get; } = new(pool, clock);

    /// <summary>Keeps the rows up to date until the result is disposed.</summary>
    public IDisposable Subscribe()
    {
        lock (gate)
        {
            if (viewers++ == 0)
            {
                var stop = (reading = new CancellationTokenSource()).Token;
                (hosts, drawn) = (null, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
                _ = Task.Run(() => ReadAsync(stop), CancellationToken.None);
            }
        }
        return new Subscription(this);
    }

    /// <summary>Reads at once what a user's change may have altered, so that the page shows it together with the success.</summary>
    public async Task RefreshAsync()
    {
        if (Volatile.Read(ref viewers) > 0)
        {
            await TryAsync("the hosts", ReadHostsAsync);
            await Task.WhenAll(
                TryAsync("the volumes", ReadVolumesAsync), TryAsync("the SPM", () => AskAsync(host => host.Role == "spm", default)));
        }
    }

    void Unsubscribe()
    {
        lock (gate)
        {
            if (--viewers == 0)
            {
                reading!.Cancel();
                _ = ForgetAsync(reading);
            }
        }
    }

    async Task ForgetAsync(CancellationTokenSource ended)
    {
        // Keep the rows until the next volume listing is due, so that reloading the page does not cause an extra one.
        await Task.Delay(VolumesPause(), clock);
        lock (gate)
        {
            if (reading == ended)
            {
                Rows.Clear();
                answers.Clear();
                disks = null;
            }
        }
    }

    Task ReadAsync(CancellationToken stop) => Task.WhenAll(
        RepeatAsync("the hosts", () => RecordsInterval, ReadHostsAsync, stop),
        RepeatAsync("this node", () => OwnInterval, AwaitHostsAsync, stop),
        RepeatAsync("the SPM", () => LeaderInterval, () => AskAsync(host => host.Role == "spm", stop), stop),
        RepeatAsync("other hosts", () => OthersInterval, () => AskAsync(host => host.Role != "spm", stop), stop),
        RepeatAsync("the events", () => RecordsInterval, ReadEventsAsync, stop),
        RepeatVolumesAsync(stop));

    async Task ReadHostsAsync()
    {
        hosts = await OfLunAsync("the hosts", pool.HostsAsync());
        loads[pool.Own().Status.HostId] = await pool.LoadAsync(null);
    }

    async Task RepeatAsync(string what, Func<TimeSpan> pace, Func<Task> read, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await TryAsync(what, read);
            await WaitAsync(pace(), stop);
        }
    }

    async Task RepeatVolumesAsync(CancellationToken stop)
    {
        // A viewer may have reconnected before the next listing is due.
        await WaitAsync(VolumesPause(), stop);
        await RepeatAsync("the volumes", VolumesPause, ReadVolumesAsync, stop);
    }

    async Task WaitAsync(TimeSpan time, CancellationToken stop) => await Task.Delay(time, clock, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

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
        try
        {
            return await read.WaitAsync(ReadTimeout, clock);
        }
        catch (TimeoutException)
        {
            troubles[what] = $"the LUN has not responded for {ReadTimeout.TotalSeconds:0} s";
            return await read;
        }
    }

    /// <summary>
    /// Delays the first update until the hosts have been read. If the LUN does not respond, only this node's data is shown.
    /// </summary>
    async Task AwaitHostsAsync()
    {
        if (hosts is null)
        {
            await drawn.Task.WaitAsync(ReadTimeout, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            hosts ??= [];
        }
    }

    void Draw()
    {
        lock (drawing)
        {
            if (hosts is null)
            {
                return;
            }
            var own = pool.Own();
            self = own.Status.HostId;
            answers[self] = new HostAnswer(own, null);
            var answered = answers.ToDictionary();
            var state = new PoolState(own, hosts, answered, clock.GetUtcNow()) { Disks = disks, Unread = troubles.ToDictionary() };
            PoolPicture.Draw(Rows, state, lost.Update(state), loads);
            Rows.Put("history", Space.Samples);
        }
        drawn.TrySetResult();
    }

    async Task AskAsync(Func<HostReply, bool> filter, CancellationToken stop)
    {
        await drawn.Task;
        var asked = (hosts ?? []).Where(host => host.HostId != self && filter(host)).ToList();
        await HostAnswer.ForEachAsync(asked, async host =>
        {
            if (stop.IsCancellationRequested)
            {
                return;
            }
            if (await HostAnswer.AskAsync(pool, host, clock) is not { } answer)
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
        await OfLunAsync("the hosts", pool.HeldHostIdsAsync()) is { } held && !held.Contains(host.HostId);

    async Task ReadEventsAsync()
    {
        var events = await OfLunAsync("the events", pool.EventsAsync(LastEvents));
        var names = disks?.Names ?? VolumeNames.None;
        Rows.Put("events", events.Select(one => one with { Text = names.Apply(one.Text, isPast: true) }).ToList());
    }

    async Task ReadVolumesAsync()
    {
        await listing.WaitAsync();
        var began = clock.GetTimestamp();
        try
        {
            // This takes as long as the pool is large. The reading of the hosts reveals storage that hangs.
            var volumes = await ListVolumesAsync();
            var registered = await pool.DefinitionsAsync();
            disks = new DiskIndex(volumes);
            Rows.Put("registered", registered.Select(guest => ($"{guest.Uuid}", (object)guest)));
            Rows.Put("volumes", DiskSummary.Of(volumes).Select(disk => (disk.Top.Volume, (object)VolumeRow.Of(disk))));
        }
        finally
        {
            listing.Release();
            var pause = Math.Clamp(
                clock.GetElapsedTime(began).TotalSeconds * VolumesShare, VolumesInterval.TotalSeconds, LongestVolumesPause.TotalSeconds);
            volumesNext = clock.GetTimestamp() + (long)(pause * clock.TimestampFrequency);
        }
    }

    /// <summary>In a directory, the present sizes cost a request for each volume. The hosts report those of the active ones.</summary>
    async Task<IReadOnlyList<VolumeReply>> ListVolumesAsync()
    {
        var volumes = await pool.VolumesAsync(disks is null ? new ListVolumesRequest() : ListVolumesRequest.WithoutSizes);
        var hasRested = volumes.Any(volume => volume.ActiveOn is [] && disks?.Find(volume.Volume)?.ActiveOn is [_, ..]);
        return hasRested && pool.Own().Status.Kind == "file" ? await pool.VolumesAsync(new ListVolumesRequest()) : volumes;
    }

    TimeSpan VolumesPause() => clock.GetElapsedTime(clock.GetTimestamp(), volumesNext) is var left && left > TimeSpan.Zero ? left : TimeSpan.Zero;

    sealed class Subscription(LiveReadings readings) : IDisposable
    {
        LiveReadings? owner = readings;

        public void Dispose() => Interlocked.Exchange(ref owner, null)?.Unsubscribe();
    }
}
