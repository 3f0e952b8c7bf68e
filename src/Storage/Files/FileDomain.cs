using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Storage.Files;

/// <summary>A file domain that nodes can serve: it has version 5 and the ovirt-spm records.</summary>
/// <remarks>
/// F3: this host locks each lease and record file through the same open file description that writes it. An NFS server revokes the locks of
/// a host that is silent for its lease time, and rejects that host's later writes. Some servers do so only when another host requests the
/// lock, so the SPM holds one that its successor must acquire before reading anything. This rules out late writes, so no watchdog is
/// needed.
/// </remarks>
sealed class FileDomain : IControlArea
{
    /// <summary>
    /// A lock offset beyond the end of every file. The SPM locks this byte, and each host the byte at this offset plus its host id.
    /// </summary>
    const long Presence = 1L << 40;

    readonly IControlDevice ids, leases, named, spm;

    ulong idsInode;

    FileDomain(FileStorage storage, IControlDevice ids, IControlDevice leases, IControlDevice named, IControlDevice spm)
    {
        Storage = storage with { Cache = new FolderCache(this) };
        (this.ids, this.leases, this.named, this.spm) = (ids, leases, named, spm);
        (Ids, Leases, ExternalLeases, Spm) = (Whole(ids), Whole(leases), Whole(named), Whole(spm));
        Geometry = LeaseGeometry.For(ids.SectorSize, (int)DomainLimits.AlignmentBytes);
        Timing = TimingOf(storage.Settings!);
        Halt = new HaltAlarm(storage.Share.StopWrites);
        Announcements = new AnnouncementWatch(this);
    }

    public FileStorage Storage { get; }

    public HaltAlarm Halt { get; }

    public AnnouncementWatch Announcements { get; }

    public IShare Share => Storage.Share;

    public string Path => Share.Path;

    public Guid Uuid => Storage.Uuid;

    public string Lockspace => Uuid.ToString();

    public LeaseGeometry Geometry { get; }

    public LeaseTiming Timing { get; }

    public ILeaseArea Ids { get; }

    public ILeaseArea Leases { get; }

    public ILeaseArea ExternalLeases { get; }

    public ILeaseArea Spm { get; }

    public Superblock Superblock => Reading.Superblock;

    public SuperblockReading Reading { get; private set; }

    public SpmLayout Layout => Superblock.Layout;

    public int SectorSize => ids.SectorSize;

    public string Kind => "file";

    public bool RefusesLateWrites => true;

    public JournalPlace Journal => new(spm.Metadata, 0, new JournalGeometry(Layout.Journal, SectorSize), Superblock.Pool);

    /// <exception cref="Refusal">The directory contains no valid, adopted domain.</exception>
    public static async Task<FileDomain> OpenAsync(IShare share, bool readOnly = false)
    {
        var storage = await FileStorage.OpenAsync(share);
        if (storage.Description.Version != DomainLimits.Version)
        {
            throw Refusal.Conflict(
                $"{share.Path}: domain {storage.Uuid} has version {storage.Description.Version}: it can be read ('spm domain info', "
                    + $"'spm volume list') but not changed. Upgrade it to version {DomainLimits.Version} in oVirt, "
                    + "then adopt it with 'spm domain adopt'.");
        }
        if (storage.Settings is null)
        {
            throw Refusal.Conflict(
                $"{share.Path}: domain {storage.Uuid} has no {DomainFiles.Settings}: it was created by oVirt and is not adopted yet. "
                    + $"It can be read; 'spm domain adopt --domain {Shell.Word(share.Path)}' "
                    + "shows what must be added before it can be served.");
        }
        if (!readOnly)
        {
            RefuseUnshared(share, storage.Description);
        }
        var opened = new List<IControlDevice>();
        try
        {
            foreach (var file in (string[])[DomainFiles.Ids, DomainFiles.Leases, DomainFiles.ExternalLeases, DomainFiles.Spm])
            {
                opened.Add(share.OpenRecords(file, readOnly, storage.Description.BlockSize));
            }
            var domain = new FileDomain(storage, opened[0], opened[1], opened[2], opened[3]);
            domain.Reading = await SuperblockReading.ReadAsync(domain.Spm, domain.Uuid, share.Path);
            domain.idsInode = (await share.StatAsync(DomainFiles.Ids))?.Inode ?? 0;
            return domain;
        }
        catch
        {
            opened.ForEach(file => file.Dispose());
            throw;
        }
    }

    /// <summary>F2, F3: requires server-side locks, without which a disconnected host could still write later.</summary>
    /// <exception cref="Refusal">The share's locks are local to this host.</exception>
    public static void RefuseUnshared(IShare share, DomainMetadata domain)
    {
        // A LOCALFS domain is declared to have only one host, whatever its file system.
        if (domain.Type != "LOCALFS" && share.WhyNotShared is { } why)
        {
            throw Refusal.Conflict(
                $"cannot use {share.Path}: {why}: two hosts could write to the same disk. Mount it with NFS 4 and without 'nolock'.");
        }
    }

    public static LeaseTiming TimingOf(PoolSettings settings) =>
        new(TimeSpan.FromSeconds(settings.Pool.IoTimeoutSeconds), TimeSpan.FromSeconds(settings.Pool.WatchdogTimeoutSeconds));

    public ILeaseArea Aside(Region part) => spm.Aside(part.OffsetBytes, part.SizeBytes);

    public bool TryLockHostId(int hostId)
    {
        if (!ids.TryLock(Geometry.HostIdOffset(hostId), SectorSize))
        {
            return false;
        }
        foreach (var (file, index) in Others.Select((file, index) => (file, index)))
        {
            if (!file.TryLock(Presence + hostId, 1))
            {
                Others.Take(index).ToList().ForEach(locked => locked.Unlock(Presence + hostId, 1));
                ids.Unlock(Geometry.HostIdOffset(hostId), SectorSize);
                return false;
            }
        }
        return true;
    }

    public void UnlockHostId(int hostId)
    {
        foreach (var file in Others)
        {
            file.Unlock(Presence + hostId, 1);
        }
        ids.Unlock(Geometry.HostIdOffset(hostId), SectorSize);
    }

    /// <summary>F3: acquires the lock that the SPM holds throughout its term.</summary>
    /// <returns>False if a former SPM still holds the lock, and so may still write.</returns>
    public bool TryLockTerm()
    {
        foreach (var (file, index) in Others.Select((file, index) => (file, index)))
        {
            if (!file.TryLock(Presence, 1))
            {
                Others.Take(index).ToList().ForEach(locked => locked.Unlock(Presence, 1));
                return false;
            }
        }
        return true;
    }

    public void UnlockTerm()
    {
        foreach (var file in Others)
        {
            file.Unlock(Presence, 1);
        }
    }

    public ByteRange HeirsOf(int hostId) => new(spm.Path, Layout.HostRecordOffsetBytes(hostId, 0), SectorSize);

    public bool HasNoHeirs(int hostId)
    {
        var (_, offset, length) = HeirsOf(hostId);
        var free = spm.TryLock(offset, length);
        if (free)
        {
            spm.Unlock(offset, length);
        }
        return free;
    }

    public Task WhenControlWritesReturnedAsync() => Task.WhenAll(All.Select(file => file.WhenControlWritesReturnedAsync()));

    public Task WhenAllWritesReturnedAsync() => Task.WhenAll(All.Select(file => file.WhenAllWritesReturnedAsync()));

    public async Task<LeaseTiming?> ReadTimingAsync() => await FileStorage.SettingsAsync(Share) is { } now ? TimingOf(now)
        : throw Refusal.Unavailable($"{Path}: cannot acquire a host id because {DomainFiles.Settings} is missing: the domain was released, "
            + "or the share is no longer mounted.");

    /// <summary>R23, R57: checks that the files that this process has open are still valid, and have not gone back in time.</summary>
    /// <returns>The reason why they are not; null if they are.</returns>
    /// <exception cref="IOException">The server does not answer.</exception>
    public async Task<string?> DetectMoveAsync()
    {
        if (await FindInvalidFileAsync() is not { } why)
        {
            await Announcements.ReadAsync();
            return null;
        }
        try
        {
            // Some servers revert a directory by replacing its files. A restarted node would no longer know what it has seen.
            using var replaced = Share.OpenRecords(DomainFiles.Spm, readOnly: true, SectorSize);
            await Announcements.ReadAsync(Whole(replaced));
        }
        catch (Exception gone) when (gone is IOException or Refusal or ArgumentOutOfRangeException)
        {
            // The file is missing or incomplete, and the reason above applies.
        }
        return why;
    }

    async Task<string?> FindInvalidFileAsync()
    {
        var sector = new byte[SectorSize];
        try
        {
            await Ids.ReadAsync(0, sector);
        }
        catch (IOException failed)
        {
            // F3: if the file is readable through a new descriptor, the server has revoked the locks of the old one.
            using var again = Share.OpenRecords(DomainFiles.Ids, readOnly: true, SectorSize);
            await again.Window(0, SectorSize).ReadAsync(0, sector);
            return $"the server has dropped this host's locks, because the host was out of contact for too long ({failed.Message})";
        }
        return await Share.StatAsync(DomainFiles.Ids) is { } now && now.Inode == idsInode ? null
            : $"{DomainFiles.Ids} is missing or was replaced: the domain was released or copied, or the share is no longer mounted";
    }

    public void Dispose()
    {
        foreach (var file in All)
        {
            file.Dispose();
        }
        Share.Dispose();
    }

    IControlDevice[] Others => [leases, named, spm];

    IControlDevice[] All => [ids, .. Others];

    static ILeaseArea Whole(IControlDevice file) => file.Window(0, file.SizeBytes);

    /// <remarks>Detects only this boot's entries, because an entry stores just a hash of its machine and boot.</remarks>
    public async Task<EntryOwner> ReadEntryOwnerAsync(HostIdentity self)
    {
        var owners = (await new VolumeUses(Share).AllAsync()).Where(user => user.HostId == self.HostId).Select(user => user.Owner).ToList();
        if (owners.Contains(VolumeUser.OwnerOf(self.MapOwner)))
        {
            return EntryOwner.ThisBoot;
        }
        // An entry has only a hash of its machine and boot, so the host record has to name the machine.
        if (owners is [] || (await new HostRecordStore(this).ReadAsync(self.HostId)).Newest is not { } record)
        {
            return EntryOwner.None;
        }
        return record.MachineId == self.MachineId ? EntryOwner.EarlierBoot : EntryOwner.OtherMachine;
    }
}
