using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Storage.Block.Activation.Mapped;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>Volumes that the kernel maps.</summary>
sealed partial class VolumeActivator
{
    /// <summary>Where the kernel maps volumes; null where this process serves them all.</summary>
    public VolumeMaps? Mapped { get; init; }

    /// <summary>QEMU runs as a user that may open sockets. Only a manager, such as libvirt, gives it access to block devices.</summary>
    public bool PrefersSockets { get; init; }

    /// <summary>A few reads; a volume without a reserve is better than one that keeps others waiting.</summary>
    static readonly TimeSpan ImageEndLimit = TimeSpan.FromSeconds(2);

    void RefuseMappedExclusive(bool exclusive)
    {
        if (exclusive && Mapped is { MapsNew: true, IsOptional: false })
        {
            // R12: nobody asks the deadline before a write that goes straight to the kernel.
            throw Refusal.Invalid("a volume activated through device-mapper could accept writes after its lease has expired, "
                + "so it cannot be exclusive: start the node with --activation nbd.");
        }
    }

    /// <summary>Up to where a volume that nobody has open is in use: all of it, where its image does not say.</summary>
    async ValueTask<long> WrittenAsync(VolumeInfo volume, SegmentTable table)
    {
        if (volume.Slot is not { Format: VolumeFormat.Cow })
        {
            return table.AllocatedBytes;
        }
        try
        {
            return (await Qcow2End.FindAsync(new TimedImage(new VolumeImage(table), ImageEndLimit, clock)).AsTask().WaitAsync(ImageEndLimit, clock)).EndOffset;
        }
        catch (Exception unknown) when (unknown is Qcow2Refused or IOException or TimeoutException)
        {
            // Whoever opens it is told; here it only means that none of it is a reserve.
            return table.AllocatedBytes;
        }
    }

    /// <returns>Why not: it is open. Null when it is done.</returns>
    async Task<Refusal?> UnmapAsync(ActiveVolume there, bool force)
    {
        var outcome = await there.Export.DeactivateAsync(DeactivationLimit);
        if (outcome is DeactivateOutcome.Open && force)
        {
            // R8: nothing reaches its extents any more, whoever goes on writing.
            outcome = await there.Export.CutOffAsync(DeactivationLimit);
        }
        if (outcome is DeactivateOutcome.StillWriting)
        {
            throw Refusal.Unavailable($"volume {there.Volume}: writes are still in flight on the device. "
                + "It stays marked active on the LUN; deactivate it again when the storage responds.");
        }
        if (outcome is not DeactivateOutcome.Returned)
        {
            return Refusal.Conflict($"volume {there.Volume} is open on this host: "
                + $"stop the guest or program that has {there.Served.SocketPath} open, then deactivate it again.");
        }
        await ForgetAsync(there);
        return null;
    }

    /// <summary>An activation that failed takes its entry back.</summary>
    async Task ClearUnlessMappedAsync(int slot, ulong generation)
    {
        if (maps.IsMapped(slot))
        {
            // R11: what was mapped did not go again.
            maps.MayHaveLeftBehind();
            return;
        }
        await maps.SetAsync(slot, ActivationMode.Inactive, generation);
    }

    /// <summary>R11: maps that no entry covers, before anything is served again: their extents may be other volumes' by now.</summary>
    /// <returns>False when they could not be looked through.</returns>
    bool Sweep(VolumeMaps mapped, DomainView view, HashSet<int> marked)
    {
        try
        {
            var covered = view.Volumes.Where(volume => volume.Tags.Slot is { } slot && marked.Contains(slot)).Select(volume => volume.Name)
                .Concat(active.Keys.Select(volume => view.Find(volume)?.Name)).ToHashSet();
            foreach (var note in mapped.Sweep(view.Group, lv => covered.Contains(lv.Name), lv => domain.Devices.Missing(view.Group, lv) is null ? domain.Devices.Table(view.Group, lv) : null))
            {
                log.Warn(note);
            }
            return true;
        }
        catch (IOException failed)
        {
            log.Warn($"the device-mapper maps of an earlier run could not be checked: {failed.Message}");
            return false;
        }
    }
}
