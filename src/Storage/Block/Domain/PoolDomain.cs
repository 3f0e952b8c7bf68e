using RecordError = OvirtSpm.Formats.RecordError;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>A block domain that ovirt-spm can manage and serve: version 5, with the <c>spm</c> volume.</summary>
/// <remarks>R23: special volumes must not move while they are in use. <see cref="StorageDomain.MovedSince"/> detects a move.</remarks>
sealed class PoolDomain : StorageDomain, IControlArea
{
    readonly SharedMetadataRead reads;
    volatile VolumeGroupRead? lastRead;
    VolumeGroupRead? lastMoveCheck;

    PoolDomain(ILun lun, VolumeGroup group, DomainMetadata description, PoolTags tags) : base(lun, group, description, tags)
    {
        Seen = new SeenMetadata(group);
        Halt = new HaltAlarm(lun.StopWrites);
        RevertCheck = new RevertCheck(this);
        reads = new SharedMetadataRead(lun, Seen, RevertCheck);
        SlotCache = new SlotCache(this);
        Spm = Window(SpecialVolumes.Spm);
        SpmOffset = OffsetOf(SpecialVolumes.Spm);
    }

    Task IControlArea.AdoptActivationsAsync(Membership membership) =>
        new ActivationMaps(this, membership.Identity.HostId, membership.Identity.MapOwner).AdoptAsync(membership.Generation);

    /// <summary>The domain was opened from a saved text, because no metadata copy on the LUN is readable.</summary>
    public bool IsMetadataLost { get; private init; }

    public ILeaseArea Spm { get; }

    public override VolumeGroup Latest => lastRead?.Group ?? Group;

    /// <summary>Null until the metadata has been read once more after the domain was opened.</summary>
    public MetadataRoom? Room => lastRead is { Group: not null } read ? MetadataRoom.Of([Lun.Metadata], read) : null;

    /// <summary>The pool's identity, and the layout of the records and maps in the <c>spm</c> volume.</summary>
    public Superblock Superblock { get; private set; } = null!;

    /// <summary>Why the primary superblock was rejected in favor of its backup; None if it is valid.</summary>
    public RecordError SuperblockError { get; private set; }

    public SpmLayout Layout => Superblock.Layout;

    /// <summary>Where the volume <c>spm</c> begins on the LUN.</summary>
    public long SpmOffset { get; }

    public JournalPlace Journal => new(Lun.Metadata, SpmOffset, new JournalGeometry(Layout.Journal, SectorSize), Superblock.Pool);

    public ILeaseArea Aside(Region part) => Lun.Aside(SpmOffset + part.OffsetBytes, part.SizeBytes);

    public bool TryLockHostId(int hostId) => Lun.TryLock(PlaceOf(hostId), SectorSize);

    public void UnlockHostId(int hostId) => Lun.Unlock(PlaceOf(hostId), SectorSize);

    public ByteRange HeirsOf(int hostId) => new(Lun.Path, SpmOffset + Layout.HostRecordOffsetBytes(hostId, 0), SectorSize);

    public bool HasNoHeirs(int hostId)
    {
        var (_, offset, length) = HeirsOf(hostId);
        var free = Lun.TryLock(offset, length);
        if (free)
        {
            Lun.Unlock(offset, length);
        }
        return free;
    }

    public Task WhenControlWritesReturnedAsync() => Lun.WhenControlWritesReturnedAsync();

    public Task WhenAllWritesReturnedAsync() => Lun.WhenAllWritesReturnedAsync();

    public async Task<LeaseTiming?> ReadTimingAsync()
    {
        var read = await Lun.ReadGroupAsync(Seen.Newest);
        if (read.Group is null && IsMetadataLost)
        {
            // This is a restore. Without metadata no other host can join, so there are no timeouts to agree on.
            return null;
        }
        return read.Group is not { } group ? throw Refusal.Unavailable(
            $"no host id is acquired because the volume group cannot be read: {read.Problem}")
            : PoolTags.TryParse(group.Tags, out var now, out var where) ? TimingOf(now)
            : throw Refusal.Damaged($"{Lun.Path}: tag {where} of {group.Name} is malformed or appears twice, so the pool's timeouts are not known.");
    }

    public async Task<OpenTerm?> ReadOpenTermAsync() =>
        (await ReadMetadataAsync()).Group is { } group ? TermTags.Parse(group.Tags, group.Epoch).Open : null;

    public void Dispose() => Lun.Dispose();

    long PlaceOf(int hostId) => IdsOffset + ((long)(hostId - 1) * SectorSize);

    /// <exception cref="Refusal">The LUN has no ovirt-spm domain, or the domain is damaged.</exception>
    public static async Task<PoolDomain> OpenAsync(ILun lun) => await OpenAsync(lun, await FirstGroupAsync(lun));

    /// <param name="group">The metadata from the LUN, or a saved text if that is unreadable.</param>
    /// <param name="isLost">No copy on the LUN is readable, so only a caller with a saved text can open the domain.</param>
    /// <exception cref="Refusal">The group is not an ovirt-spm domain, or the domain is damaged.</exception>
    public static async Task<PoolDomain> OpenAsync(ILun lun, VolumeGroup group, bool isLost = false)
    {
        var (description, tags) = Described(lun, group);
        if (description.Version != DomainLimits.Version)
        {
            throw Refusal.Conflict(
                $"{lun.Path}: domain {group.Name} is version {description.Version}: it can be read ('spm domain info', 'spm volume " +
                $"list') but not changed. Upgrade it to version {DomainLimits.Version} in oVirt, then adopt it with 'spm domain adopt'.");
        }
        if (group.Find(SpecialVolumes.Spm.Name) is null)
        {
            throw Refusal.Conflict(
                $"{lun.Path}: domain {group.Name} has no volume 'spm': oVirt created it, and it is not adopted yet. It can be read; " +
                $"'spm domain adopt --domain {Shell.Word(lun.Path)}' shows what has to be added before it can be served.");
        }
        var domain = new PoolDomain(lun, group, description, tags) { IsMetadataLost = isLost };
        (domain.Superblock, domain.SuperblockError) = await SuperblockReading.ReadAsync(domain.Spm, domain.Uuid, lun.Path);
        await lun.Others.DiscoverAsync(group);
        return domain;
    }

    /// <summary>What this process has seen of the metadata.</summary>
    public SeenMetadata Seen { get; }

    public HaltAlarm Halt { get; }

    public RevertCheck RevertCheck { get; }

    public SlotCache SlotCache { get; }

    /// <inheritdoc cref="SharedMetadataRead.NextAsync"/>
    public async ValueTask<VolumeGroupRead> ReadMetadataAsync()
    {
        var read = await reads.NextAsync();
        if (read.Group is { } group)
        {
            await Lun.Others.DiscoverAsync(group);
        }
        return lastRead = read;
    }

    /// <summary>R23: checks whether a special volume has moved since the domain was opened. Not thread-safe.</summary>
    /// <remarks>
    /// Only another program moves special volumes, and its text has no epoch. A text that R5 rejects is therefore read, too.
    /// </remarks>
    /// <returns>A description of what moved; null if nothing has, or if the metadata is unchanged since the last call.</returns>
    public async Task<string?> DetectMoveAsync()
    {
        if (lastMoveCheck is { } last && !await MetadataReader.PollAsync([Lun.Metadata], last))
        {
            return null;
        }
        var shared = await reads.NextAsync();
        var read = lastMoveCheck = shared.Group is null ? await Lun.ReadGroupAsync() : shared;
        return read.Group is { } group && group.Uuid == Group.Uuid ? MovedSince(group) : null;
    }

    /// <summary>Searches for the devices in the latest known metadata that have not been found yet.</summary>
    public ValueTask DiscoverDevicesAsync() => Lun.Others.DiscoverAsync(Latest);

    public async Task<EntryOwner> ReadEntryOwnerAsync(HostIdentity self)
    {
        var owners = (await StoredActivations.ReadAsync(this, self.HostId)).ForeignOwners(MapOwner.None).ToList();
        return owners is [] ? EntryOwner.None
            : owners.Contains(self.MapOwner) ? EntryOwner.ThisBoot
            : owners.TrueForAll(owner => owner.MachineId == self.MachineId) ? EntryOwner.EarlierBoot : EntryOwner.OtherMachine;
    }
}
