using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Restarts;

namespace OvirtSpm.Guests.Control;

/// <summary>Lists guests, for users and for backups.</summary>
sealed class GuestInventory(
    LiveHost host, DefinitionStore store, DiskSources sources, OtherDomains others, HostSilence silence, GuestFolder folder)
{
    /// <summary>Less than other hosts wait for this one's answer.</summary>
    static readonly TimeSpan RecordsTimeout = TimeSpan.FromSeconds(3);

    /// <inheritdoc cref="IGuestDefinitions.ShowAsync"/>
    public async Task<IReadOnlyList<DefinitionReply>> ShowAsync()
    {
        List<DefinitionReply> unread = [];
        var guests = await ListAsync((volume, failed) => unread.Add(new RegisteredGuest(volume, null).Describe() with
        {
            Standing = GuestStates.Unknown, Reason = $"its record cannot be read: {failed.Message}",
        }));
        return [.. guests, .. unread];
    }

    public async Task<IReadOnlyList<DefinitionReply>> ListAsync(Action<VolumeInfo, Exception>? skip = null)
    {
        if (await store.ReadAllAsync(await host.Volumes.ReadAsync(), skip) is not [_, ..] guests)
        {
            return [];
        }
        var site = await silence.SiteOfAsync(await WantedGuest.AmongAsync(guests, host.Node()));
        var wanted = site.Guests.ToLookup(guest => guest.Guest);
        return [.. guests.OrderBy(guest => guest.Name, StringComparer.Ordinal).Select(guest => Describe(guest, wanted[guest.Uuid], site))];
    }

    /// <summary>Like the list, but reads no other guest's record.</summary>
    public async Task<DefinitionReply> DescribeAsync(RegisteredGuest guest)
    {
        var site = await silence.SiteOfAsync(await WantedGuest.AmongAsync([guest], host.Node()));
        return Describe(guest, site.Guests, site);
    }

    static DefinitionReply Describe(RegisteredGuest guest, IEnumerable<WantedGuest> same, RestartSite site)
    {
        var reply = guest.Describe();
        if (guest.Record is { IsRollingBack: true })
        {
            return reply with { Standing = GuestStates.Blocked, Reason = "its revert, restore, rename or deletion is not complete" };
        }
        if (same.FirstOrDefault() is not { } wanted)
        {
            return reply;
        }
        var standing = GuestStanding.Of(wanted, site);
        reply = reply with { Reason = standing.What is "" ? null : $"it {standing.What}" };
        reply = standing.State switch
        {
            Standing.Running => reply,
            _ when reply.State == DefinitionReply.Saved => reply,
            Standing.Stopped => reply with { State = DefinitionReply.Stopped },
            Standing.Stopping => reply with { State = DefinitionReply.Stopping },
            _ => reply with { State = DefinitionReply.Interrupted, Standing = standing.Shown },
        };
        return GuestStanding.RestarterOf(wanted, site) is { } target
            ? reply with { Standing = GuestStates.Restarting, Reason = $"it is being restarted on '{target}'" } : reply;
    }

    /// <summary>H15: the guests that have a disk or their record in this domain, from all records and from this host's libvirt.</summary>
    /// <param name="volumes">Only the users of these volumes are wanted.</param>
    public async Task<List<GuestUserReply>> UsersAsync(IReadOnlyList<string>? volumes = null)
    {
        var users = await AllUsersAsync(await host.Volumes.ReadAsync());
        return volumes is null ? users : users.FindAll(user => user.Disks.Any(disk => volumes.Contains(disk.Volume)));
    }

    /// <summary>This domain's records, without their firmware state and the devices that are not disks.</summary>
    public async Task<List<StoredGuestReply>> RecordsAsync() =>
        [.. (await ReadMarkedAsync(await host.Volumes.ReadAsync())).Select(one => one.Stored with { Xml = $"{one.Domain.Root}" })];

    async Task<List<(DomainXml Domain, StoredGuestReply Stored)>> ReadMarkedAsync(IReadOnlyList<VolumeInfo> all)
    {
        List<(DomainXml Domain, StoredGuestReply)> marked = [];
        foreach (var record in (await store.ReadAllAsync(all)).Select(guest => guest.Record).OfType<GuestRecord>())
        {
            marked.Add((DefinitionFacts.Of(record).CopyOutline(), new(record.Xml, record.Host, SavedMemory.Of(record))));
            PortableXml.SetRevision(marked[^1].Domain, record.Revision);
        }
        return marked;
    }

    async Task<List<GuestUserReply>> AllUsersAsync(IReadOnlyList<VolumeInfo> all)
    {
        var (map, users) = (DiskMap.Of(all), new Dictionary<Guid, GuestUserReply>());
        void Add(DomainXml domain, Func<GuestUserReply, GuestUserReply> change)
        {
            var user = users.GetValueOrDefault(domain.Uuid) ?? new GuestUserReply(domain.Name, domain.Uuid, []);
            if (domain.Root.Element("genid") is not null)
            {
                user = user with { HasGenerationId = true };
            }
            var used = sources.UsedBy(domain, map).ToList();
            var writable = domain.Disks.Where(disk => disk is { ReadOnly: false, Layers: not [] }).Select(disk => disk.Target);
            if (writable.Except(used.Select(disk => disk.Target)).ToList() is [_, ..] local)
            {
                user = user with { LocalDisks = [.. local.Union(user.LocalDisks ?? [])] };
            }
            users[domain.Uuid] = change(user with { Disks = [.. user.Disks.Union(used)] });
        }

        Dictionary<Guid, DomainXml> registered = [];
        Dictionary<Guid, string?> memories = [];
        var self = host.Membership.Identity.Name;
        var own = await ReadMarkedAsync(all);
        var foreign = (await OtherRecordsAsync()).Select(stored => (DomainXml.Parse(stored.Xml), stored));
        foreach (var (at, (domain, (_, last, memory))) in own.Concat(foreign).Index())
        {
            registered.TryAdd(domain.Uuid, domain);
            memories.TryAdd(domain.Uuid, (last ?? self) == self ? memory : null);
            Add(domain, user => user with
            {
                IsRegistered = true, IsStoredHere = user.IsStoredHere || at < own.Count, Host = user.Host ?? last,
                SavedOn = memory is MemoryState.Managed or MemoryState.OwnFile ? last : null,
            });
        }
        foreach (var (domain, state) in LibvirtFiles.Read(folder.Root))
        {
            if (PortableXml.RevisionOf(domain) is var revision and not DefinitionGate.ScratchRevision)
            {
                // H8: the pool's definition replaces an outdated one before the next start.
                var isOutdated = state == GuestUserReply.Defined && revision is not null
                    && registered.TryGetValue(domain.Uuid, out var current) && !PortableXml.HasRevision(current, revision);
                Add(isOutdated ? domain with { Disks = [] } : domain, user => user with
                {
                    Libvirt = SavedMemory.StateWith(state, memories.GetValueOrDefault(domain.Uuid)),
                    HasTpm = FirmwareFiles.Of(domain, folder.Root).Tpm is { } tpm ? Directory.Exists(tpm) : user.HasTpm,
                });
            }
        }
        return
        [
            .. users.Values.Where(user => user.IsStoredHere || user.Disks.Any(disk => disk.Volume is not null))
                .OrderBy(user => user.Name, StringComparer.Ordinal),
        ];
    }

    /// <summary>The published files stand in for a domain that hangs.</summary>
    async Task<List<StoredGuestReply>> OtherRecordsAsync()
    {
        var (replies, hasSilence) = await others.AskAllAsync(new DefinitionStep.Records(""), RecordsTimeout);
        var records = replies.SelectMany(reply => reply.Records ?? []).ToList();
        if (hasSilence)
        {
            records.AddRange(LibvirtFiles.In(folder.Location, "*.xml").Select(domain => new StoredGuestReply($"{domain.Root}", null)));
        }
        return records;
    }
}
