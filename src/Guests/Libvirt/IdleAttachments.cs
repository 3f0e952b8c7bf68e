namespace OvirtSpm.Guests.Libvirt;

/// <summary>R47: detaches idle disks before the node stops, because other hosts cannot take them from a stopped node.</summary>
/// <remarks>A disk that is not open is not necessarily idle: its guest may be starting, or reconnecting to its NBD socket.</remarks>
sealed class IdleAttachments(AttachmentService disks, LibvirtGuests libvirt, Func<bool> isHostStopping)
{
    /// <summary>The task of a guest that has exited is settled within 9 s.</summary>
    static readonly TimeSpan Limit = TimeSpan.FromSeconds(20), Poll = TimeSpan.FromMilliseconds(100);

    readonly LiveHost host = disks.Host;

    /// <summary>Call while the node is still running: its loops settle the tasks and detach the disks.</summary>
    public async Task ReleaseAsync()
    {
        try
        {
            await (disks.IsReady && !disks.List.All.IsEmpty ? Task.Run(EndAllAsync).WaitAsync(Limit, host.Clock) : Task.CompletedTask);
        }
        catch (Exception failed)
        {
            Defects.Note(failed, "releasing idle disks");
            // Whatever failed, the node must go on to release its leases.
            host.Log.Warn($"idle disks may stay attached to this host until its node runs again: {failed.Message}");
        }
    }

    async Task EndAllAsync()
    {
        var hostStops = new Lazy<bool>(isHostStopping);
        foreach (var one in disks.List.All.Where(one => !one.HasEnded))
        {
            var isUnused = one.IsLibvirt ? libvirt.HasExited(one)
                : one.Peer is null && (HasExited(one.Guest) || hostStops.Value);
            // Skip the open check for a libvirt reader, because other guests may have the same volume open.
            if (isUnused && (one is { IsLibvirt: true, State: AttachmentState.Reader } || !await host.Volumes.IsOpenAsync(one.Volume)))
            {
                // H29: otherwise the guest's standing would be unknown once its disks are released.
                if (LibvirtAddress.DomainOf(one.Guest) is { } stopped)
                {
                    await libvirt.Definitions.EndAsync(stopped, one.GuestName ?? "");
                }
                disks.List.Update([one], idle => idle with { HasEnded = true });
            }
        }
        foreach (var guest in disks.List.All.GroupBy(one => one.Guest).Where(guest => guest.All(one => one.HasEnded)))
        {
            await host.Guests.ForgetAtAsync(guest.Key);
        }
        while (disks.IsReady
            && disks.List.All.Exists(one => one is { HasEnded: true, IsCovered: false } && !host.Volumes.IsPostponed(one.Volume)))
        {
            await host.PauseAsync(Poll);
        }
    }

    /// <summary>Requires an earlier QMP session, because a guest that was never connected may be about to start.</summary>
    bool HasExited(string qmp) => host.Guests.At(qmp).Watch is { State.Sessions: > 0 } && ExpiringAttachments.HasNoListener(qmp);
}
