namespace OvirtSpm.Storage.Block.Activation;

/// <summary>Switches a volume between read-only and writable while a guest has it open.</summary>
sealed class AccessModes(
    PoolDomain domain, Membership membership, ActivationMaps maps, ActiveVolumes active, ExclusiveLeases leases,
    RelocationFollower relocation, TimeProvider clock)
{
    /// <summary>
    /// Changes the mode in an order such that the activation map entry always permits at least what the export does. A writable volume's
    /// size is reread.
    /// </summary>
    /// <param name="alone">When making the volume writable, refuse even if other hosts only read it.</param>
    public async Task SetAccessAsync(Guid volume, bool readOnly, bool alone)
    {
        using var turn = await active.Changing.EnterAsync();
        if (active.IsClosed || active.Find(volume) is not { Export.IsClosed: false } there)
        {
            throw Refusal.Conflict($"volume {volume} is no longer active on this host.");
        }
        if (readOnly)
        {
            await there.Export.SetAccessAsync(readOnly, there.Export.SizeBytes);
            await maps.SetAsync(there.Slot, ActivationMode.ReadOnly, membership.Generation);
        }
        else
        {
            var view = there.ReadOnly ? await UpgradeAsync(there, alone) : await LunReader.ViewAsync(domain, $"{volume}");
            await relocation.FollowAsync(there, view.Group);
            var (found, extent) = (view.Find($"{volume}"), view.Group.ExtentSizeBytes);
            var size = Math.Min(VolumeExporter.SizeOf(found, view.Group), there.Export.AddressableBytes);
            await there.Export.SetAccessAsync(readOnly, Math.Max(size, DomainView.MaximumBytes(found, extent)));
            there = there with { NominalBytes = DomainView.NominalBytes(found, extent) };
        }
        active.Put(there with { ReadOnly = readOnly });
    }

    /// <inheritdoc cref="ILiveVolume.StandByAsync"/>
    public async Task StandByAsync(Guid volume, bool holdsReads)
    {
        var there = active.Find(volume) ?? throw Refusal.Conflict($"volume {volume} is no longer active on this host.");
        async Task<SegmentTable> ReadTableAsync() => TableOf(await LunReader.SettledViewAsync(domain, clock, $"{volume}"), volume);
        if (!await there.Export.StandByAsync(ReadTableAsync, holdsReads))
        {
            throw Refusal.Conflict($"volume {volume} is mapped without a tail device, which a migration needs. Deactivate it if it was "
                + "activated by hand, and set \"activation\": \"auto\" for the node.");
        }
    }

    public async Task<IReadOnlyList<(int Host, bool Writes)>> OtherUsersAsync(Guid volume) =>
        (active.Find(volume)?.Slot ?? (await LunReader.ViewAsync(domain, $"{volume}")).Find($"{volume}").Tags.Slot) is not { } slot ? [] :
        [
            .. (await maps.ReadAllAsync()).UsersOf(slot)
                .Where(user => user.Host != maps.HostId && user.Use != SlotUse.Working)
                .Select(user => (user.Host, user.Use != SlotUse.ReadOnly)),
        ];

    /// <summary>
    /// Makes the entry writable as in R10, but skips the Working state: a restarted node would not restore the guest's volume.
    /// </summary>
    async Task<DomainView> UpgradeAsync(ActiveVolume there, bool alone)
    {
        await RefuseOthersAsync(there, alone);
        try
        {
            await maps.SetAsync(there.Slot, ActivationMode.ReadWrite, membership.Generation);
            await RefuseOthersAsync(there, alone);
            var view = await LunReader.SettledViewAsync(domain, clock, $"{there.Volume}");
            var volume = GuestDisk.Usable(view.Find($"{there.Volume}"), readOnly: alone, view.Volumes);
            RelocationFollower.RefuseRelocating(view.Group, there.Volume);
            await relocation.FollowAsync(there, view.Group);
            if (volume.Slot!.Format == VolumeFormat.Cow
                && await there.Export.GrowAsync(TableOf(view, there.Volume)) is GrowOutcome.Refused refused)
            {
                throw Refusal.Unavailable(refused.Message);
            }
            await leases.LeaseForAsync(volume, there.Slot, readOnly: false, exclusive: false);
            await WriteStamp.RenewAsync(domain, view, volume, membership, clock);
            return view;
        }
        catch
        {
            await maps.SetAsync(there.Slot, ActivationMode.ReadOnly, membership.Generation);
            throw;
        }
    }

    async Task RefuseOthersAsync(ActiveVolume there, bool alone)
    {
        var users = (await maps.ReadAllAsync()).UsersOf(there.Slot);
        if (!membership.IsValid)
        {
            throw Refusal.Unavailable(
                "this node does not currently hold its host id, so it cannot make a volume writable. See 'spm status'.");
        }
        if (users.Where(user => user.Host != maps.HostId && (alone || user.Use != SlotUse.ReadOnly)).ToList() is [var other, ..])
        {
            var name = KnownHost.Label(other.Host, (await membership.ReadRecordAsync(other.Host))?.Name);
            throw Refusal.Conflict($"volume {there.Volume} is active on {name}. {Advice.FreeVolume}");
        }
    }

    SegmentTable TableOf(DomainView view, Guid volume) => domain.Devices.Table(view.Group, view.Group.Find(view.Find($"{volume}").Name)!);
}
