using OvirtSpm.Storage.Block.Domain.Encryption;
using OvirtSpm.Storage.Block.Spm.Devices;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>
/// Creates a storage domain on an empty LUN: the volume group, its special volumes, the leases and the <c>spm</c> volume.
/// </summary>
/// <remarks>
/// The group is created with the unready tag, and a final commit replaces that tag. A crash before that commit leaves a group that no host
/// serves, and that --wipe can replace.
/// </remarks>
sealed class DomainCreator(ILun lun, TimeProvider clock, IChoice choice, string host)
{
    const int ZeroStep = 32 << 20;

    public async Task<PoolDomain> CreateAsync(DomainOptions options)
    {
        Check(options);
        if (options.Wipe)
        {
            await RefuseWhenUsedAsync(options.Wait);
        }
        var uuids = (Vg: NewUuid(), Pv: NewUuid());
        // Validate the other devices before writing to any device.
        var others = await PrepareOthersAsync(options, uuids.Vg);
        var born = await VolumeGroupFormat.CreateAsync(lun.Metadata, new VgCreateOptions
        {
            Name = options.Domain.ToString(),
            VgUuid = uuids.Vg,
            PvUuid = uuids.Pv,
            ExtentSizeBytes = options.ExtentSizeBytes,
            MetadataAreaBytes = options.MetadataAreaBytes,
            Copies = 2,
            Tags = [DomainTag.Unready],
            DeviceHint = lun.Path,
            Wipe = options.Wipe,
        }, clock.GetUtcNow(), host);
        if (born is FormatOutcome.NotEmpty && await LuksHeader.ReadAsync(lun.Metadata) is not null)
        {
            throw Refusal.Conflict($"{LuksHeader.LockedAdvice(lun.Path)}. The LUN is not empty, so nothing was written. "
                + "--wipe would destroy its keys and all of its data, even while other hosts use it.");
        }
        if (born is not FormatOutcome.Created)
        {
            throw NotCreated(born);
        }
        var guard = new CreationGuard();
        var opened = await lun.OpenStoreAsync(clock, host);
        if (opened is not OpenOutcome.Opened { Store: var store })
        {
            throw Refusal.Damaged($"{lun.Path}: the metadata that was just written cannot be read back: {opened}.");
        }
        if (await store.TakeOverAsync(guard) is var taken and not TakeOverOutcome.TakenOver)
        {
            throw Refusal.Damaged($"{lun.Path}: the new volume group cannot be written: {taken}.");
        }
        await CommitAsync(store, guard, "special volumes", CreateSpecialVolumes);
        await FillAsync(store.Current, options);
        foreach (var (_, made) in others)
        {
            await made.WriteAsync(guard);
        }
        await CommitAsync(store, guard, "domain is ready", draft => MarkReady(draft, options, others));
        foreach (var (device, made) in others)
        {
            lun.Others.Join(made.Uuid, device);
            await NewPhysicalVolume.ForgetNoteAsync(device.Metadata, uuids.Vg, (await NewPhysicalVolume.ReadLabelAsync(device.Metadata))!, guard);
        }
        return await PoolDomain.OpenAsync(lun);
    }

    /// <remarks>A device of another volume group is rejected even with --wipe, because that group may be in use.</remarks>
    async Task<List<(ILun Device, NewPhysicalVolume Made)>> PrepareOthersAsync(DomainOptions options, LvmUuid group)
    {
        if (options.Others.Count >= DomainLimits.MaximumDevices)
        {
            throw Refusal.Invalid($"a domain can have at most {DomainLimits.MaximumDevices} devices.");
        }
        var replaced = options.Wipe ? (await lun.ReadGroupAsync()).Group : null;
        var prepared = new List<(ILun, NewPhysicalVolume)>();
        foreach (var path in options.Others)
        {
            var device = lun.Others.Open(path);
            if (path == lun.Path || prepared.Any(one => one.Item1.Path == path))
            {
                throw Refusal.Invalid($"{path} is specified twice.");
            }
            if (device.SectorSize != lun.SectorSize)
            {
                throw Refusal.Conflict(
                    $"{path} has {device.SectorSize}-byte sectors, but {lun.Path} has {lun.SectorSize}: " +
                    "all devices of a domain must have the same sector size.");
            }
            var label = await NewPhysicalVolume.ReadLabelAsync(device.Metadata);
            var wipe = options.Wipe && (label is null || replaced is not null && await IsOfAsync(replaced, device, label.PvUuid, options));
            var (made, problem) = await NewPhysicalVolume.PrepareAsync(
                device.Metadata, group, NewUuid(), options.ExtentSizeBytes, DomainLimits.MetadataAreaBytes, wipe);
            if (made is null)
            {
                throw Refusal.Conflict(
                    $"{path}: {problem}. Nothing was written. Specify another device" + (label is null
                    ? ", or --wipe if its data is not needed."
                    : "; remove a device from its current volume group first (vgreduce, pvremove)."));
            }
            prepared.Add((device, made));
        }
        return prepared;
    }

    /// <summary>Whether the device belongs to the group, was being added to it, or can be added without wiping.</summary>
    static async Task<bool> IsOfAsync(VolumeGroup group, ILun device, LvmUuid pv, DomainOptions options) =>
        group.PhysicalVolumes.Any(one => one.Uuid == pv)
        || (await NewPhysicalVolume.PrepareAsync(device.Metadata, group.Uuid, pv, options.ExtentSizeBytes, DomainLimits.MetadataAreaBytes, wipe: false)).Volume is not null;

    /// <summary>
    /// Fails if hosts are using a domain on the LUN: --wipe permits losing data, but not destroying the leases of running hosts.
    /// </summary>
    async Task RefuseWhenUsedAsync(bool wait)
    {
        if ((await lun.ReadGroupAsync()).Group is not { } group || PoolTags.StateOf(group.Tags) != DomainState.Ready)
        {
            return; // without a ready domain, no host can be using the LUN
        }
        var error = DomainMetadata.TryParse(group.Tags, out var made, out _);
        if (error == DomainError.None && made!.BlockSize != lun.SectorSize)
        {
            // Leases cannot be read with the wrong sector size, so a domain in use would be mistaken for an unusable one.
            throw Refusal.Conflict(
                $"{lun.Path}: nothing was wiped: the LUN holds domain {group.Name} with {made.BlockSize}-byte sectors; with a sector " +
                $"size of {lun.SectorSize}, it cannot be checked for use. " +
                $"Specify --sector-size {made.BlockSize}, or remove the domain first.");
        }
        if (error == DomainError.WrongVersion)
        {
            throw Refusal.Conflict(
                $"{lun.Path}: nothing was wiped: the LUN holds the oVirt domain {group.Name} in a version that this program cannot read, " +
                "so it is unknown whether hosts use it. Remove it in oVirt, or erase the LUN with wipefs.");
        }
        StorageDomain there;
        try
        {
            // This includes oVirt domains, whose hosts are detected by the host ids that they hold.
            there = await StorageDomain.OpenAnyAsync(lun);
        }
        catch (Refusal)
        {
            return; // no host can be serving a domain that cannot be opened
        }
        await new DomainUse(there, clock).RefuseWhenUsedAsync("nothing was wiped", wait, CancellationToken.None);
    }

    void Check(DomainOptions options)
    {
        if (lun.SizeBytes < DomainLimits.SmallestLunBytes)
        {
            throw Refusal.Conflict(
                $"{lun.Path} has {SizeText.Format(lun.SizeBytes)}; a domain needs at least " +
                $"{SizeText.Format(DomainLimits.SmallestLunBytes)}. Use a larger LUN.");
        }
        if (!PoolTags.AreValidTimeouts(options.IoTimeoutSeconds, options.WatchdogTimeoutSeconds))
        {
            throw Refusal.Invalid("the io timeout must be 1 to 255 s and the watchdog timeout 0 to 3600 s; typical values are 10 and 60.");
        }
        var extent = options.ExtentSizeBytes;
        if (extent < 1 << 20 || extent > 1L << 30 || (extent & (extent - 1)) != 0)
        {
            throw Refusal.Invalid(
                $"an extent size of {SizeText.Format(extent)} is not valid; use a power of two from 1M to 1G. oVirt uses 128M.");
        }
    }

    Refusal NotCreated(FormatOutcome outcome) => outcome switch
    {
        FormatOutcome.NotEmpty taken => Refusal.Conflict(
            $"{lun.Path} is not empty: {string.Join(", ", taken.Found)}. Nothing was written. " +
            "Specify another LUN, or --wipe if its data is not needed."),
        FormatOutcome.Refused refused => Refusal.Invalid($"{lun.Path}: {refused.Reason}"),
        _ => Refusal.Damaged($"{lun.Path}: {outcome}"),
    };

    async Task CommitAsync(MetadataStore store, CreationGuard guard, string what, Func<VolumeGroupDraft, EditOutcome> change)
    {
        var draft = new VolumeGroupDraft(store.Current);
        if (change(draft) is var edit && edit is not (EditOutcome.Done or EditOutcome.AlreadyThere))
        {
            throw Refusal.Invalid($"{lun.Path}: {what}: {edit}.");
        }
        if (await store.CommitAsync(draft, guard, $"Write from spm: {what}.") is var outcome and not CommitOutcome.Committed)
        {
            throw Refusal.Damaged($"{lun.Path}: the step '{what}' failed: {outcome}. Create the domain again with --wipe.");
        }
    }

    EditOutcome CreateSpecialVolumes(VolumeGroupDraft draft)
    {
        EditOutcome last = new EditOutcome.Done(0);
        foreach (var special in SpecialVolumes.InCreationOrder)
        {
            // oVirt insists that `metadata` starts at extent 0 of the device that holds the metadata areas.
            var place = special == SpecialVolumes.Metadata ? new Placement(0, 0) : (Placement?)null;
            var extents = DomainLimits.ExtentsFor(special.RealBytes, draft.From.ExtentSizeBytes);
            last = draft.CreateLinear(special.Name, NewUuid(), extents, [], clock.GetUtcNow(), host, place);
            if (last is not EditOutcome.Done)
            {
                return last;
            }
        }
        return last;
    }

    async Task FillAsync(VolumeGroup group, DomainOptions options)
    {
        foreach (var special in SpecialVolumes.InCreationOrder.Where(s => s.ZeroedBytes > 0))
        {
            var start = Start(group, special);
            for (var done = 0L; done < special.ZeroedBytes; done += ZeroStep)
            {
                var length = Math.Min(ZeroStep, special.ZeroedBytes - done);
                var whole = CowSizes.RoundUp(length, lun.SectorSize);
                await lun.Data.ZeroAsync(start + done, whole, mayPunch: false);
            }
        }
        await lun.Data.FlushAsync();
        ILeaseArea Window(SpecialVolume special) => lun.Window(Start(group, special), special.RealBytes);
        await new NewControlArea(
            Window(SpecialVolumes.Ids), Window(SpecialVolumes.Leases), Window(SpecialVolumes.ExternalLeases), Window(SpecialVolumes.Spm), options.Domain, NewGuid())
            .FormatAsync(options.PoolVersion, options.IoTimeoutSeconds, clock.GetUtcNow());
    }

    EditOutcome MarkReady(VolumeGroupDraft draft, DomainOptions options, List<(ILun Device, NewPhysicalVolume Made)> others)
    {
        var pv = draft.From.PhysicalVolumes[0];
        var metadata = new DomainMetadata
        {
            Domain = options.Domain,
            Description = options.Description,
            VolumeGroupUuid = draft.From.Uuid.ToString(),
            PhysicalVolumes = [new PhysicalVolumeEntry(DeviceAddition.NameOf(lun.Path), pv.Uuid.ToString(), 0, pv.ExtentCount, 0)],
            BlockSize = lun.SectorSize,
            IoOperationTimeoutSeconds = options.IoTimeoutSeconds,
        };
        var foreignToOvirt = lun.SectorSize != 512 || options.ExtentSizeBytes != DomainLimits.ExtentBytes;
        var pool = new PoolTags(0, options.IoTimeoutSeconds, options.WatchdogTimeoutSeconds, foreignToOvirt);
        var rules = SpaceTags.Default with { IsQuickTakeover = options.IsQuickTakeover };
        if (options.IsGuarded && draft.SetSystemId(DomainGuard.SystemIdOf(options.Domain)) is EditOutcome.Refused unguarded)
        {
            return unguarded;
        }
        var ready = draft.ChangeVgTags(
            [DomainTag.Unready], [DomainTag.Ready, .. metadata.ToTags(), .. pool.ToTagsWithoutEpoch(), .. rules.ToTags()]);
        foreach (var (device, made) in others)
        {
            // Add the other devices last, so that all special volumes are on the first device.
            ready = ready is EditOutcome.Done ? DeviceAddition.Add(draft, made, device.Path) : ready;
        }
        return ready;
    }

    static long Start(VolumeGroup group, SpecialVolume special) =>
        group.PhysicalVolumes[0].ExtentStartBytes + group.Find(special.Name)!.Segments[0].Areas[0].StartExtent * group.ExtentSizeBytes;

    LvmUuid NewUuid() => LvmUuid.FromRandomBytes(RandomIdentity.Bytes(choice, LvmUuid.Length));

    Guid NewGuid() => RandomIdentity.Guid(choice);
}
