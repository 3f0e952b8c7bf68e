using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using OvirtSpm.Monitor;
using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Guests.Watches;

/// <summary>Monitors this node's guests, with one loop per guest.</summary>
sealed class GuestService(
    Func<string, IQmpTransport> transport, Func<string, VolumeKey?> volumeOfSocket, IExtendRequests requests, IStorageProbe storage, GrowthPolicy policy,
    TimeProvider clock, MonitorInstruments instruments, ILogger log)
{
    /// <summary>QEMU answers the first poll within milliseconds; one that has not started yet is watched anyway.</summary>
    static readonly TimeSpan FirstPollTimeout = TimeSpan.FromSeconds(1);

    /// <summary>A threshold that no write passes.</summary>
    public const long Never = long.MaxValue / 2;

    /// <summary>
    /// The maximum length of a guest name, the same as for a file name. Even percent-encoded, it fits into an HTTP request line.
    /// </summary>
    const int LongestName = 255;

    readonly ConcurrentDictionary<string, MonitoredGuest> guests = [];
    List<WatchGuestRequest>? kept;

    /// <summary>Persists the list of watched guests across node restarts; null if it is not persisted.</summary>
    public IWatchedGuests? Store { get; init; }

    /// <summary>Returns the allocation of a volume that grows by itself, such as a file. Null if the SPM allocates space.</summary>
    public Func<Guid, long>? GrowsAlone { get; init; }

    /// <summary>Finds a volume that is active only for reading, where <c>volumeOfSocket</c> finds only writable ones.</summary>
    public Func<string, VolumeKey?> ReadOnlyVolumeAt { get; init; } = _ => null;

    /// <summary>Recognizes the path of a volume that is no longer active.</summary>
    public Func<string, VolumeKey?> LostVolumeAt { get; init; } = _ => null;

    /// <summary>The space from which guests may take headroom.</summary>
    public Func<long> SpareBytes { get; init; } = () => 0;

    /// <summary>Receives the events for guests that are paused because of their storage, and that resume.</summary>
    public IPoolHistory History { get; init; } = NoHistory.Instance;

    /// <summary>Null where guests are watched only through QMP sockets.</summary>
    public ILibvirt? Libvirt { get; init; }

    /// <summary>Raised when a guest is watched or forgotten, or its state is not like the last one. Handlers must not block.</summary>
    public event Action? Changed;

    public IReadOnlyList<GuestReply> Guests() => [.. guests.Values.Select(guest => guest.Describe()).OrderBy(guest => guest.Name, StringComparer.Ordinal)];

    /// <summary>Returns each guest's request and watch, for callers that send commands to guests.</summary>
    /// <remarks>The connected ones come first, because a reused socket may also be watched under its former guest's name.</remarks>
    public IReadOnlyList<(WatchGuestRequest Asked, GuestWatch Watch)> Watches()
    {
        lock (guests)
        {
            var watches = Kept().Join(guests.Values, asked => asked.Name, guest => guest.Name, (asked, guest) => (asked, guest.Watch));
            return [.. watches.OrderByDescending(one => one.Watch.State.Connected)];
        }
    }

    /// <param name="address">A QMP socket, or a <see cref="LibvirtAddress"/>.</param>
    /// <returns>Nulls when no guest is watched there.</returns>
    public (string? Name, GuestWatch? Watch) At(string address) =>
        guests.Values.Where(guest => guest.Qmp == address).MaxBy(guest => guest.Watch.State.Connected) is { } found
            ? (found.Name, found.Watch) : default;

    /// <summary>The guests that are paused on an I/O error on a disk of this pool.</summary>
    public IEnumerable<GuestReply> OnStorageError =>
        guests.Values.Where(guest => guest.Watch.State.IsPausedOnError).Select(guest => guest.Describe());

    public IEnumerable<WarningReply> PauseWarnings =>
        guests.Values.Select(guest => GuestPauses.Warning(guest.Name, guest.Watch.State)).OfType<WarningReply>();

    /// <summary>Starts watching a guest. Repeating the request updates its resume behavior.</summary>
    public GuestReply Watch(WatchGuestRequest request)
    {
        MonitoredGuest guest;
        lock (guests)
        {
            (guest, var begun) = Begin(request);
            Kept().RemoveAll(other => other.Name == begun.Name);
            Kept().Add(begun);
            Write();
        }
        Changed?.Invoke();
        return guest.Describe();
    }

    /// <summary>Like <see cref="Watch"/>, but awaits the first poll, so that the reply reveals a wrong host.</summary>
    public async Task<GuestReply> WatchAsync(WatchGuestRequest request)
    {
        var begun = Watch(request);
        if (!guests.TryGetValue(begun.Name, out var guest))
        {
            return begun;
        }
        await Task.WhenAny(guest.Seen, Task.Delay(FirstPollTimeout, clock));
        if (guest.Watch.State.Detail == GuestWatch.NoGuest)
        {
            await ForgetAsync(begun.Name);
            throw Refusal.Invalid($"{request.Qmp}: {GuestWatch.NoGuest}. Specify the socket of the QEMU that runs the guest.");
        }
        return guest.Describe();
    }

    /// <summary>Resumes watching the guests that were watched before the node restarted.</summary>
    public void Restore()
    {
        lock (guests)
        {
            foreach (var guest in Kept())
            {
                try
                {
                    Begin(guest);
                    log.Info($"guest '{guest.Name}' is watched again");
                }
                catch (Refusal refusal)
                {
                    // The name has been reused in the meantime, or another version wrote the entry.
                    log.Warn($"cannot resume watching guest '{guest.Name}': {refusal.Message}");
                }
            }
        }
        Changed?.Invoke();
    }

    public async Task ForgetAsync(string name)
    {
        MonitoredGuest? guest;
        lock (guests)
        {
            // Evaluate both sides: a guest may be in the saved list without having been restored yet.
            if (!guests.TryRemove(name, out guest) & Kept().RemoveAll(other => other.Name == name) == 0)
            {
                throw Refusal.NotFound($"guest '{name}' is not watched by this node.");
            }
            Write();
        }
        Changed?.Invoke();
        await (guest?.StopAsync() ?? Task.CompletedTask);
    }

    /// <summary>Does nothing when no guest is watched at the address.</summary>
    public async Task ForgetAtAsync(string address)
    {
        try
        {
            await (At(address).Name is { } name ? ForgetAsync(name) : Task.CompletedTask);
        }
        catch (Refusal)
        {
            // Another caller has already removed it.
        }
    }

    public async Task StopAsync()
    {
        foreach (var name in guests.Keys)
        {
            if (guests.TryRemove(name, out var guest))
            {
                await guest.StopAsync();
            }
        }
    }

    /// <summary>Makes the watches move their thresholds after an extend that a held write or a user requested.</summary>
    public void Grew(VolumeKey volume, long allocatedBytes)
    {
        foreach (var guest in guests.Values)
        {
            guest.Watch.VolumeGrew(volume, allocatedBytes);
        }
    }

    /// <summary>The connected guests that have a volume as their disk.</summary>
    public IReadOnlyList<string> NamesWith(Guid volume) =>
        [.. guests.Values.Where(guest => guest.Watch.State.Connected && guest.Disk(volume) is { Phase: not DiskPhase.Lost }).Select(guest => guest.Name).Order(StringComparer.Ordinal)];

    /// <summary>A volume's growth parameters, from its guest's writes; null if no watched guest has it.</summary>
    public GrowthReply? GrowthOf(Guid volume) =>
        guests.Values.Select(guest => guest.Disk(volume)).OfType<DiskState>().FirstOrDefault() is { } disk ? DescribeGrowth(disk) : null;

    /// <summary>Returns null for volumes that grow without extends.</summary>
    GrowthReply? DescribeGrowth(DiskState disk)
    {
        if (GrowsAlone is not null)
        {
            return null;
        }
        var headroom = GrowthPolicy.HeadroomBytes(disk.SustainedBytesPerSecond, SpareBytes());
        var weighed = policy.Compute(disk.BytesPerSecond, disk.ExtendLatency, headroom);
        return new GrowthReply(
            weighed.BytesPerSecond, weighed.Latency.TotalSeconds, weighed.Factor, weighed.AwaitedBytes, weighed.MinimumWatermarkBytes, weighed.WatermarkBytes,
            weighed.Span.TotalSeconds, weighed.LastingBytes, weighed.MinimumChunkBytes, weighed.MaximumChunkBytes, weighed.ChunkBytes,
            weighed.IsMeasured ? "measured: highest write from QEMU's threshold events and polling, "
                + $"slowest of the last {disk.Extends} extends"
                : "not measured yet: the minimum",
            headroom);
    }

    /// <summary>The caller must lock <c>guests</c>, or concurrent requests could start two loops and leak one.</summary>
    /// <returns>The guest, and the normalized request that recreates this watch.</returns>
    (MonitoredGuest Guest, WatchGuestRequest Begun) Begin(WatchGuestRequest request)
    {
        if (string.IsNullOrWhiteSpace(request.Qmp) || !Path.IsPathRooted(request.Qmp) && MonitorOf(request.Qmp) is null)
        {
            throw Refusal.Invalid($"'{request.Qmp}' is not the path of a QMP socket: "
                + "specify the absolute path that QEMU was started with (-qmp unix:PATH,server=on,wait=off).");
        }
        var name = request.Name is { Length: > 0 } given ? given : Path.GetFileNameWithoutExtension(request.Qmp);
        if (name.Length == 0 || name.Contains('/') || name.Replace('\t', ' ').Any(char.IsControl) || name is "." or "..")
        {
            // The name is part of the URL for forgetting the guest.
            throw Refusal.Invalid($"'{name}' is not a valid guest name: it must not contain '/' or control characters (--name).");
        }
        if (name.Length > LongestName)
        {
            throw Refusal.Invalid($"a guest name is limited to {LongestName} characters, and this one has {name.Length}. Specify --name.");
        }
        if (guests.TryGetValue(name, out var known) && known.Qmp != request.Qmp)
        {
            throw Refusal.Conflict($"a guest '{name}' is already watched at {known.Qmp}. "
                + (known.Watch.State.Connected ? "Choose another name for this one."
                    : $"It is not connected: 'spm guest forget {Shell.Name(name)}' frees the name."));
        }
        if (request.Agent is { } agent && !Path.IsPathRooted(agent))
        {
            throw Refusal.Invalid($"'{agent}' is not the absolute path of the guest agent's socket.");
        }
        var pauses = ResumeBehaviors.Policy(request, SavedPolicy(name, request.Qmp));
        var guest = guests.GetOrAdd(name, _ => Start(name, request.Qmp, pauses, request.Borrowed));
        known?.Watch.Use(pauses);
        var begun = ResumeBehaviors.Request(request.Qmp, name, pauses) with { Borrowed = guest.Watch.Session is BorrowedMonitor };
        return (guest, begun with { Agent = request.Agent ?? Kept().Find(other => other.Name == name)?.Agent });
    }

    /// <summary>The last requested policy. The guest's loop may not have applied it yet, or not exist after a restart.</summary>
    PausePolicy? SavedPolicy(string name, string qmp)
    {
        try
        {
            return Kept().FirstOrDefault(guest => guest.Name == name && guest.Qmp == qmp) is { } asked ? ResumeBehaviors.Policy(asked, null) : null;
        }
        catch (Refusal)
        {
            // The saved policy is invalid, probably because another version wrote it.
            return null;
        }
    }

    /// <summary>Requires the <c>guests</c> lock. The file is read once, so that a later read error cannot drop guests.</summary>
    List<WatchGuestRequest> Kept()
    {
        if (kept is null)
        {
            kept = [];
            try
            {
                kept.AddRange(Store?.Read() ?? []);
            }
            catch (IOException failed)
            {
                log.Warn($"the list of watched guests cannot be read; watch each guest again: {failed.Message}");
            }
        }
        return kept;
    }

    void Write()
    {
        try
        {
            Store?.Write(Kept());
        }
        catch (IOException failed)
        {
            log.Warn($"the list of watched guests will not survive a restart of the node: {failed.Message}");
        }
    }

    MonitoredGuest Start(string name, string qmp, PausePolicy pauses, bool isBorrowed)
    {
        VolumeKey? Find(NodeDescription node) => node.OpenPath is { } path ? volumeOfSocket(path) : null;
        var options = GuestWatchOptions.Default with { Pauses = pauses };
        GrowthRule rule = Decide;
        var monitor = MonitorOf(qmp);
        if (monitor is null && isBorrowed)
        {
            monitor = new BorrowedMonitor(transport(qmp), clock);
            options = options with { PollInterval = BorrowedMonitor.PollInterval };
            rule = input => Decide(input with { ExtendLatency = input.ExtendLatency + BorrowedMonitor.PollInterval });
        }
        monitor ??= GuestWatch.MonitorOf(transport(qmp), options, clock);
        var watch = new GuestWatch(monitor, Find, requests, storage, rule, clock, instruments, options)
        {
            FindReadOnly = node => node.OpenPath is { } path ? ReadOnlyVolumeAt(path) : null,
            FindLost = node => node.OpenPath is { } path ? LostVolumeAt(path) : null,
        };
        watch.Changed += new GuestPauses(name, clock, History).OnChanged;
        var last = watch.State;
        watch.Changed += state =>
        {
            if (!state.IsLike(last))
            {
                last = state;
                Changed?.Invoke();
            }
        };
        return new MonitoredGuest(name, qmp, watch, DescribeGrowth, GrowsAlone, log);
    }

    IGuestMonitor? MonitorOf(string address) => LibvirtAddress.DomainOf(address) is { } domain ? Libvirt?.MonitorOf(domain) : null;

    GrowthDecision Decide(GrowthInput input)
    {
        if (GrowsAlone is not null)
        {
            // No threshold is needed. Only a guest paused on ENOSPC makes a request, of a token size; the grant lets it resume.
            return new GrowthDecision(input.AllocatedBytes + 1, Never, GrowsAlone: true);
        }
        // The threshold applies to the current size; the target is the size to request once it is crossed.
        var (size, maximum, highest, rate, latency, sustained, nominal) = input;
        var headroom = GrowthPolicy.HeadroomBytes(sustained, SpareBytes());
        var (target, threshold) = policy.Plan(size, nominal ?? maximum, maximum, rate, latency, highest, headroom);
        return new GrowthDecision(target, threshold);
    }
}
