using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using OvirtSpm.LvmMetadata.OnDisk;
using OvirtSpm.Storage.Block.Repair;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>Archives the metadata in a node's state directory, and warns of lost labels. No commit waits for it.</summary>
sealed class MetadataWatch(PoolDomain domain, string directory, TimeProvider clock, ILogger log)
{
    static readonly TimeSpan Interval = TimeSpan.FromSeconds(3);

    /// <summary>How often the archive gets the changes of slots that need no commit, such as a new name.</summary>
    static readonly TimeSpan SlotInterval = TimeSpan.FromMinutes(1);

    /// <summary>How many hosts besides the SPM reread all slots in one interval. That finds damage and other programs' writes.</summary>
    const int Rereaders = 4;

    /// <summary>An archive contains every slot, so a large domain is archived less often: with 1,900 volumes, once a minute.</summary>
    static readonly TimeSpan IntervalPerVolume = TimeSpan.FromMilliseconds(30);

    readonly ConcurrentDictionary<LvmUuid, SharedRun<Task<PvLabel?>>> reads = [];
    volatile WarningReply[] labelWarnings = [], archiveWarnings = [];
    MetadataArchive? last;
    long archivedAt;
    long? rereadAt;

    /// <summary>The number of hosts that share the rereading with this one; 1 for the SPM.</summary>
    public Func<int> CountHosts { get; init; } = () => 1;

    /// <summary>Shares this loop's reads of the labels.</summary>
    public DeviceWatch? Devices { get; init; }

    /// <summary>Reads a further device's label without keeping the process from exiting; null if this host cannot do that.</summary>
    public Func<IDataDevice, Task<PvLabel?>>? ReadDetached { get; init; }

    public IEnumerable<WarningReply> Warnings =>
    [
        .. labelWarnings, .. archiveWarnings, .. Devices?.Warnings ?? [], .. MetadataSize.Warnings(domain.Latest, domain.Room),
        .. domain.Devices.Failing().Select(pv =>
            new WarningReply(WarningReply.Bad, $"{domain.Devices.PathOf(pv)} cannot be read, so no space is allocated on it")),
    ];

    /// <remarks>Storage that hangs must not keep the node from stopping.</remarks>
    public Task RunAsync(BackgroundLoops loops, CancellationToken stop) =>
        loops.EveryAsync("metadata archive", NextPause, () => PollAsync().WaitAsync(stop), stop);

    /// <summary>The followers of a large pool poll more rarely, because each poll after a commit reads the whole metadata.</summary>
    TimeSpan NextPause() => Interval * Math.Clamp(CountHosts() / Candidate.Leading, 1, 10);

    public async Task PollAsync()
    {
        try
        {
            labelWarnings = LogNew(labelWarnings, await CheckLabelsAsync());
            await (Devices is null ? Task.CompletedTask : CheckDevicesAsync(Devices));
            var rereadAll = rereadAt is not { } then || clock.GetElapsedTime(then) >= SlotInterval * Math.Max(1, CountHosts() / Rereaders);
            var areSlotsDue = rereadAll || clock.GetElapsedTime(archivedAt) >= SlotInterval;
            if ((areSlotsDue || clock.GetElapsedTime(archivedAt) >= IntervalPerVolume * (last?.Slots.Count ?? 0))
                && await MetadataReader.SettleAsync(domain.ReadMetadataAsync) is { Group: { } group, Problem: null }
                && group.Uuid == domain.Group.Uuid
                && (areSlotsDue || group.Version != last?.Group.Version))
            {
                archiveWarnings = LogNew(archiveWarnings, Archive(await DomainView.UpdateAsync(domain, group, rereadAll)));
                archivedAt = clock.GetTimestamp();
                rereadAt = rereadAll ? archivedAt : rereadAt;
            }
        }
        catch (Exception failed) when (failed is IOException or ObjectDisposedException)
        {
            await (Devices?.CheckFailureAsync() ?? Task.CompletedTask);
            // A drained device may have been closed meanwhile, which is no failure.
            if (failed is IOException)
            {
                throw;
            }
        }
    }

    /// <summary>A device that hangs has not returned as a new one, and opening it again would hang too.</summary>
    Task CheckDevicesAsync(DeviceWatch devices)
    {
        var failing = domain.Devices.Failing().ToList();
        if (failing is [])
        {
            return devices.CheckSizesAsync();
        }
        var hasFailed = failing.TrueForAll(pv => reads.GetValueOrDefault(pv.Uuid)?.Last is { IsFaulted: true });
        return hasFailed ? devices.CheckFailureAsync() : Task.CompletedTask;
    }

    /// <summary>Reads all labels at once, so that a device that fails or hangs hides no other.</summary>
    async Task<WarningReply[]> CheckLabelsAsync() =>
        [.. (await Task.WhenAll(domain.Latest.PhysicalVolumes.Select(CheckLabelAsync))).OfType<WarningReply>()];

    /// <summary>While its label cannot be read, a device gets no allocations, which would pause further guests.</summary>
    async Task<WarningReply?> CheckLabelAsync(PhysicalVolume pv)
    {
        if ((pv.Index == 0 ? domain.Lun.Metadata : domain.Lun.Others.Metadata(pv.Uuid)) is not { } device)
        {
            return null;
        }
        // A device that hangs gets no further read.
        var reading = reads.GetOrAdd(pv.Uuid, _ => new()).Join(Read);
        try
        {
            var label = await (pv.Index == 0 ? reading : reading.WaitAsync(2 * domain.Timing.IoTimeout, clock));
            domain.Devices.SetFailing(pv, fails: false);
            return label?.PvUuid == pv.Uuid ? null
                : new(WarningReply.Bad, $"the LVM label of {device.Name} has been erased or overwritten: a node that restarts "
                    + $"cannot open the device. Run 'spm domain repair --domain {Shell.Word(domain.Path)}"
                    + $"{(pv.Index == 0 ? "" : $" --device {Shell.Word(device.Name)}")}'");
        }
        catch (Exception failed) when (pv.Index > 0 && failed is IOException or TimeoutException)
        {
            domain.Devices.SetFailing(pv, fails: true);
            return null;
        }

        Task<PvLabel?> Read() => ReadDetached is not null && domain.Lun.Others.Data(pv.Uuid) is { } further
            ? ReadDetached(further) : NewPhysicalVolume.ReadLabelAsync(device).AsTask();
    }

    WarningReply[] Archive(DomainView view)
    {
        try
        {
            last ??= ArchiveFiles.Search(directory, text => log.Warn(text)).FirstOrDefault(found => found.Group.Uuid == view.Group.Uuid);
            var archive = MetadataArchive.Of(view, last);
            if (archive.Group.Version != last?.Group.Version || !archive.Slots.SequenceEqual(last.Slots))
            {
                ArchiveFiles.Write(directory, view.Group, archive.Format());
            }
            last = archive;
            return [];
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            return [new(WarningReply.Care, $"the metadata cannot be archived in {directory}: {failed.Message}")];
        }
    }

    WarningReply[] LogNew(WarningReply[] previous, WarningReply[] current)
    {
        Array.ForEach(current.Length > previous.Length ? current : [], warning => log.Warn(warning.Text));
        return current;
    }
}
