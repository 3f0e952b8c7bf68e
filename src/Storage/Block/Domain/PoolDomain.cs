using RecordError = OvirtSpm.Formats.RecordError;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>A domain that we may lead and serve: version 5, with the volume <c>spm</c> in it.</summary>
/// <remarks>R23: special volumes never move while anybody uses them; <see cref="StorageDomain.MovedSince"/> notices when they did.</remarks>
sealed class PoolDomain : StorageDomain, IControlArea
{
    volatile VolumeGroupRead? lastRead;
    VolumeGroupRead? lastLook;

    PoolDomain(ILun lun, VolumeGroup group, DomainMetadata description, PoolTags tags) : base(lun, group, description, tags)
    {
        Seen = new SeenMetadata(group);
        Spm = Window(SpecialVolumes.Spm);
        SpmOffset = OffsetOf(SpecialVolumes.Spm);
    }

    Task IControlArea.AdoptActivationsAsync(Membership membership) =>
        new ActivationMaps(this, membership.Identity.HostId, membership.Identity.MapOwner).AdoptAsync(membership.Generation);

    /// <summary>Opened from a kept text, because no copy on the LUN can be read.</summary>
    public bool IsMetadataLost { get; private init; }

    public ILeaseArea Spm { get; }

    public override VolumeGroup Latest => lastRead?.Group ?? Group;

    /// <summary>The pool's identity, and where records and maps lie in the volume <c>spm</c>.</summary>
    public Superblock Superblock { get; private set; } = null!;

    /// <summary>Why the first superblock is not believed while the second one serves; None when all is well.</summary>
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
            // Whoever brings the metadata back: without them nobody else can come either, with other timeouts or the same.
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

    /// <exception cref="Refusal">No domain of ours is there, or what is there cannot be believed.</exception>
    public static async Task<PoolDomain> OpenAsync(ILun lun) => await OpenAsync(lun, await FirstGroupAsync(lun));

    /// <param name="group">What is on the LUN; where that cannot be read any more, what was.</param>
    /// <param name="isLost">No copy of it can be read: nobody can open the domain but whoever kept its text.</param>
    /// <exception cref="Refusal">It is no domain of ours, or what is there cannot be believed.</exception>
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
                $"'spm domain adopt --lun {lun.Path}' shows what has to be added before it can be served.");
        }
        var domain = new PoolDomain(lun, group, description, tags) { IsMetadataLost = isLost };
        (domain.Superblock, domain.SuperblockError) = await SuperblockReading.ReadAsync(domain.Spm, domain.Uuid, lun.Path);
        await lun.Others.LookAsync(group);
        return domain;
    }

    /// <summary>What this process has seen of the metadata.</summary>
    public SeenMetadata Seen { get; }

    /// <summary>All volumes without a read, while this host is SPM and therefore the only writer of slots; otherwise null.</summary>
    public Func<DomainView?> SpmView { get; set; } = () => null;

    /// <summary>What is on the LUN now. While the headers say what they said at the last call, no text is read again.</summary>
    /// <remarks>A header names its text by place, length and checksum, and each commit writes both.</remarks>
    public async ValueTask<VolumeGroupRead> ReadMetadataAsync()
    {
        if (lastRead is { Group: { } known } last && known.Version >= Seen.Newest && !await MetadataReader.PollAsync([Lun.Metadata], last))
        {
            await Lun.Others.LookAsync(known);
            return last;
        }
        var read = await Lun.ReadGroupAsync(Seen.Newest);
        if (read.Group is { } group)
        {
            await Lun.Others.LookAsync(group);
        }
        return lastRead = read;
    }

    /// <summary>R23: do the special volumes lie where this process writes them? One caller at a time.</summary>
    /// <remarks>Whoever moves them is another program, whose text has no epoch: it is none to go by (R5), but it says where they are.</remarks>
    /// <returns>What moved, for people; null when all is as it was.</returns>
    public async Task<string?> LookForMoveAsync()
    {
        if (lastLook is { } last && !await MetadataReader.PollAsync([Lun.Metadata], last))
        {
            return null;
        }
        var read = lastLook = await Lun.ReadGroupAsync();
        return read.Group is { } group && group.Uuid == Group.Uuid ? MovedSince(group) : null;
    }

    /// <summary>Devices that the newest text known here names, and that were not found before.</summary>
    public ValueTask LookForDevicesAsync() => Lun.Others.LookAsync(Latest);

    public async Task<EntryOwner> ReadEntryOwnerAsync(HostIdentity self)
    {
        var owners = (await StoredActivations.ReadAsync(this, self.HostId)).ForeignOwners(MapOwner.Nobody).ToList();
        return owners is [] ? EntryOwner.None
            : owners.Contains(self.MapOwner) ? EntryOwner.ThisBoot
            : owners.TrueForAll(owner => owner.MachineId == self.MachineId) ? EntryOwner.EarlierBoot : EntryOwner.OtherMachine;
    }
}
