using System.Collections.Concurrent;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.Guests.Store;

/// <param name="Record">Null if neither half is valid.</param>
sealed record RegisteredGuest(VolumeInfo Volume, GuestRecord? Record)
{
    public Guid Uuid => Volume.Slot.Guest()!.Value;

    public string Name => GuestLabel.NameOf(Volume);

    /// <summary>H35: each change through this object is refused unless that attempt still has its claim.</summary>
    public Guid? Attempt { get; init; }

    /// <summary>The guest as a word of a command of spm.</summary>
    public string Word => Shell.Guest(Name, Uuid);

    /// <exception cref="Refusal">H7: the guest must not start, because libvirt would silently give it a new TPM.</exception>
    public GuestRecord Valid => Record switch
    {
        null => throw Refusal.Damaged($"the stored definition of guest '{Name}' is damaged or incomplete. Run 'spm guest register {Word}' "
            + $"on the host that ran it last, or restore it with 'spm guest restore DIRECTORY {Word} --in-place'."),
        { Unfinished: { } command } => throw Refusal.Conflict($"guest '{Name}' is being reverted, renamed or deleted. If that was "
            + $"interrupted, repeat '{command}'."),
        { IsRollingBack: true } => throw Refusal.Conflict($"guest '{Name}' is being restored from a backup. If that was interrupted, "
            + "repeat 'spm guest restore' with --in-place."),
        { IsMoving: true } => throw Refusal.Conflict($"the definition of guest '{Name}' is moving to another domain. If that move was "
            + $"interrupted, repeat it for volume {Volume.Name}."),
        _ => Record,
    };

    public DomainXml Definition => DomainXml.Parse(Valid.Xml);

    /// <summary>What the record says. The list of guests also compares it with the hosts and the disks.</summary>
    public DefinitionReply Describe()
    {
        if (Record is not { } record)
        {
            return new(Name, Uuid, Volume.Name, DefinitionReply.Damaged, null, null, []);
        }
        var facts = DefinitionFacts.Of(record);
        var state = record switch
        {
            { IsMoving: true } => DefinitionReply.Moving,
            { IsRunning: true } => DefinitionReply.Running,
            _ when record.IsSaved() => DefinitionReply.Saved,
            _ => DefinitionReply.Stopped,
        };
        return new(Name, Uuid, Volume.Name, state, record.Host, record.Revision, facts.WritableDisks)
        {
            Wanted = record.IsWanted() ? DefinitionReply.Running : DefinitionReply.Stopped, Down = record.Down,
            Autostart = record.StartsAtBoot, Restart = facts.IsMarked ? true : null, Order = record.Order,
            Hosts = AllowedHosts.Of(record), MemoryBytes = facts.Memory.Bytes, HugePages = facts.Memory.IsHuge ? true : null,
            Cpus = facts.Cpus, Macs = facts.Macs is [] ? null : facts.Macs,
            Home = record.Home, Outside = record.Outside, Unfinished = record.Unfinished,
            AwaitsReturn = record is { IsStopWanted: true, AwaitsReturn: true } ? true : null,
            HasSaveFile = record is { IsRunning: false, Memory: MemoryState.OwnFile } ? true : null,
        };
    }
}

/// <summary>The guest volumes of this domain.</summary>
sealed class DefinitionStore(AttachmentService disks)
{
    static readonly TimeSpan BusyTimeout = TimeSpan.FromSeconds(5);

    readonly LiveHost host = disks.Host;
    readonly ConcurrentDictionary<Guid, RegisteredGuest> seen = [];
    readonly ChangeCache<Dictionary<int, SlotChanges>, GuestRecord> scanned = new(RecordChanges.Between);

    public RecordChanges Changes { get; } = new(disks.Host.Membership);

    /// <summary>The guests as they were last read or written.</summary>
    public IEnumerable<RegisteredGuest> Seen => seen.Values;

    public static IEnumerable<VolumeInfo> In(IEnumerable<VolumeInfo> all) =>
        all.Where(volume => volume.Slot.Guest() is not null && volume.Tags.IsUsable);

    public async Task<bool> HasAnyAsync() => In(await host.Volumes.ReadAsync()).Any();

    /// <param name="guest">A name or UUID.</param>
    public async Task<RegisteredGuest?> FindAsync(string guest) => In(await host.Volumes.ReadAsync())
        .FirstOrDefault(one => GuestLabel.NameOf(one) == guest || Guid.TryParse(guest, out var uuid) && one.Slot.Guest() == uuid)
        is { } volume ? await ReadAsync(volume) : null;

    /// <param name="skip">Is told of each record that cannot be read. If it is null, such a record fails the call.</param>
    public async Task<List<RegisteredGuest>> ReadAllAsync(IReadOnlyList<VolumeInfo> all, Action<VolumeInfo, Exception>? skip = null)
    {
        var volumes = In(all).ToList();
        var before = new Dictionary<Guid, RegisteredGuest>(seen);
        var records = volumes is [] ? [] : await ScanAsync(volumes);
        List<RegisteredGuest> found = [];
        foreach (var volume in volumes.UnionBy(Seen.Select(guest => guest.Volume), volume => volume.Uuid))
        {
            if (records.GetValueOrDefault(volume.Uuid) is { } record)
            {
                found.Add(Remember(new(volume, record), before.GetValueOrDefault(volume.Uuid)));
                continue;
            }
            try
            {
                found.Add(await ReadAsync(volume));
            }
            catch (Exception gone) when (gone is Refusal { Code: RefusalCode.NotFound }
                || gone is IOException && all.All(other => other.Uuid != volume.Uuid))
            {
                seen.TryRemove(volume.Uuid, out _);
            }
            catch (Exception failed) when (skip is not null && Defects.IsExpected(failed))
            {
                skip(volume, failed);
            }
        }
        return found;
    }

    /// <param name="change">Runs while this host has the volume to itself. It returns the new record, or null to write nothing.</param>
    public async Task<RegisteredGuest> ChangeAsync(RegisteredGuest guest, Func<RegisteredGuest, Task<GuestRecord?>> change)
    {
        // Hosts that collide wait for different times.
        for (var began = host.Clock.GetTimestamp(); ; await host.PauseAsync(TimeSpan.FromMilliseconds(50 + 7 * (host.Id % 32))))
        {
            disks.RefuseUnready(needsHostId: true);
            var hasVolume = false;
            try
            {
                return await host.Volumes.GuestVolumes.ChangeAsync(guest.Volume, async table =>
                {
                    hasVolume = true;
                    var now = guest with { Record = await GuestRecord.ReadAsync(table) };
                    ClaimRules.Require(now.Record?.Claims, guest.Attempt, guest.Name);
                    if (await change(now) is { } next && next != now.Record)
                    {
                        next = AllowedHosts.Bind(next, now.Record?.Host);
                        now = now with { Record = next with { Sequence = (now.Record?.Sequence ?? 0) + 1 } };
                        await Changes.WriteAsync(guest.Volume.Uuid, () =>
                        {
                            // R12: slow storage may have delayed this call past the deadline.
                            disks.RefuseUnready(needsHostId: true);
                            return now.Record!.WriteAsync(table);
                        });
                    }
                    seen[guest.Volume.Uuid] = now with { Attempt = null };
                    return now;
                });
            }
            catch (Refusal busy) when (!hasVolume && busy.Code == RefusalCode.Conflict && host.Clock.GetElapsedTime(began) < BusyTimeout)
            {
                // Another host holds the volume only for one read and one write.
            }
        }
    }

    public Task<RegisteredGuest> ChangeAsync(RegisteredGuest guest, Func<RegisteredGuest, GuestRecord?> change) =>
        ChangeAsync(guest, now => Task.FromResult(change(now)));

    /// <summary>An idle SPM surveys only every ten minutes, and scans the records every 30 s.</summary>
    public void TellSpm(RegisteredGuest changed)
    {
        if (host.Leader() is LeaderRoute.There spm)
        {
            Tell(spm.Url, changed);
        }
    }

    /// <summary>Does not wait, and ignores a failure, because that node's next scan finds the change too.</summary>
    public void Tell(string url, RegisteredGuest changed) =>
        _ = host.PeerAt(url).RereadAsync($"{changed.Uuid}").NoteDefects("announcing the change of a guest");

    public async Task<RegisteredGuest> CreateAsync(DomainXml guest)
    {
        await host.AwaitSpmAsync();
        await host.Spm().AskAsync(new GuestVolumeRequest(Guid.NewGuid(), guest.Uuid, guest.Name));
        return await FindAsync($"{guest.Uuid}") ?? throw Refusal.Conflict($"guest '{guest.Name}' was unregistered in the meantime.");
    }

    public async Task<RegisteredGuest> RenameAsync(RegisteredGuest guest, string name)
    {
        await host.AwaitSpmAsync();
        await host.Spm().AskAsync(new GuestVolumeRequest(guest.Volume.Uuid, guest.Uuid, name) { Renames = true });
        var renamed = await FindAsync($"{guest.Uuid}") ?? throw Refusal.Conflict($"guest '{guest.Name}' was unregistered in the meantime.");
        return renamed with { Attempt = guest.Attempt };
    }

    public async Task DeleteAsync(RegisteredGuest guest)
    {
        await host.AwaitSpmAsync();
        await host.Spm().AskAsync(new GuestVolumeRequest(guest.Volume.Uuid, guest.Uuid, Name: null));
        seen.TryRemove(guest.Volume.Uuid, out _);
    }

    public async Task<RegisteredGuest> ReadAsync(VolumeInfo volume)
    {
        GuestRecord? record = null;
        try
        {
            record = await host.Volumes.GuestVolumes.ReadAsync(volume, GuestRecord.ReadAsync);
            return seen[volume.Uuid] = new(volume, record);
        }
        finally
        {
            // Damage that this read finds must show in the next scan, too.
            scanned.ForgetUnless(volume.Uuid, kept => kept.Sequence == record?.Sequence && kept.Xml == record.Xml);
        }
    }

    /// <summary>H18: reads only the records that a host has changed since the last scan.</summary>
    async Task<Dictionary<Guid, GuestRecord>> ScanAsync(List<VolumeInfo> volumes)
    {
        var changes = await Changes.ReadAsync();
        var records = scanned.Confirm(changes, volumes.Select(volume => volume.Uuid).ToHashSet());
        if (volumes.FindAll(volume => !records.ContainsKey(volume.Uuid)) is [_, ..] unknown)
        {
            foreach (var (volume, record) in await host.Volumes.GuestVolumes.ScanAsync(unknown))
            {
                records[volume] = record;
                scanned.Keep(changes, volume, record);
            }
        }
        return records;
    }

    /// <summary>A record that this host has written or deleted during a scan is newer than the scan's, and is not replaced.</summary>
    RegisteredGuest Remember(RegisteredGuest found, RegisteredGuest? before)
    {
        _ = before is null ? seen.TryAdd(found.Volume.Uuid, found) : seen.TryUpdate(found.Volume.Uuid, found, before);
        return found;
    }
}
