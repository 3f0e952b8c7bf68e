namespace OvirtSpm.Storage.Block.Activation;

/// <summary>Changes what this host may do with a volume that a guest has open.</summary>
sealed partial class VolumeActivator
{
    /// <summary>The entry always allows at least what the export does. The size follows the slot.</summary>
    /// <param name="alone">For writing: no other host may even read it.</param>
    public async Task TurnAsync(Guid volume, bool readOnly, bool alone)
    {
        await changing.WaitAsync();
        try
        {
            if (ended || Find(volume) is not { Export.IsClosed: false } there)
            {
                throw Refusal.Conflict($"volume {volume} is no longer active on this host.");
            }
            if (readOnly)
            {
                await there.Export.TurnAsync(readOnly, there.Export.SizeBytes);
                await maps.SetAsync(there.Slot, ActivationMode.ReadOnly, membership.Generation);
            }
            else
            {
                var view = there.ReadOnly ? await RaiseAsync(there, alone) : await LunReader.ViewAsync(domain);
                await there.Export.TurnAsync(readOnly, SizeOf(view.Find($"{volume}"), view.Group));
            }
            active[volume] = there with { ReadOnly = readOnly };
        }
        finally
        {
            changing.Release();
        }
    }

    /// <inheritdoc cref="VolumeExport.StandBy"/>
    public void StandBy(ActiveVolume there) =>
        (there.Export as VolumeExport ?? throw Refusal.Conflict($"volume {there.Volume} is active here read-only; deactivate it first."))
        .StandBy(async () => TableOf(await LunReader.SettledViewAsync(domain, clock), there.Volume));

    /// <summary>R10, but without the entry "working": a node that starts again does not serve that, and here a guest reads the volume.</summary>
    async Task<DomainView> RaiseAsync(ActiveVolume there, bool alone)
    {
        await RefuseOthersAsync(there, alone);
        try
        {
            await maps.SetAsync(there.Slot, ActivationMode.ReadWrite, membership.Generation);
            await RefuseOthersAsync(there, alone);
            var view = await LunReader.SettledViewAsync(domain, clock);
            var volume = GuestDisk.Usable(view.Find($"{there.Volume}"), readOnly: alone, view.Volumes);
            if (volume.Slot!.Format == VolumeFormat.Cow && await there.Export.GrowAsync(TableOf(view, there.Volume)) is GrowOutcome.Refused refused)
            {
                throw Refusal.Unavailable(refused.Message);
            }
            await LeaseForAsync(volume, there.Slot, readOnly: false, exclusive: false);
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
            throw Refusal.Conflict($"volume {there.Volume} is active on {KnownHost.Call(other.Host, (await membership.ReadRecordAsync(other.Host))?.Name)}; deactivate it there first.");
        }
    }

    SegmentTable TableOf(DomainView view, Guid volume) => domain.Devices.Table(view.Group, view.Group.Find(view.Find($"{volume}").Name)!);
}
