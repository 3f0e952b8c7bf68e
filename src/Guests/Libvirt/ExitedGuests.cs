using System.Collections.Concurrent;
using OvirtSpm.Guests.Requests;
using OvirtSpm.Guests.Saves;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>Ends the run of a guest whose QEMU has exited, and releases its disks.</summary>
sealed class ExitedGuests(AttachmentService disks, ManagedDisks managed, SavedGuests saved, GuestDefinitions definitions)
{
    readonly LiveHost host = disks.Host;

    /// <summary>Guests between their hook call and the first connection to their QEMU. They may have no process yet.</summary>
    readonly ConcurrentDictionary<string, bool> starting = [];

    public void NoteStarting(string guest) => starting[guest] = true;

    public void ForgetStarting(string guest) => starting.TryRemove(guest, out _);

    /// <summary>Checks the pid file instead of querying libvirt, which stops before the node does.</summary>
    public bool HasExited(Attachment attachment) =>
        attachment.GuestName is { } name && !starting.ContainsKey(attachment.Guest) && LibvirtFiles.HasExited(host.Libvirt.Root, name);

    /// <summary>The hook's <c>release</c> call.</summary>
    public async Task ReleaseAsync(DomainXml domain, IReadOnlyList<PoolDisk> found)
    {
        disks.RefuseUnready(needsHostId: false);
        var guest = LibvirtAddress.Of(domain.Uuid);
        var own = disks.List.All.FindAll(one => one.Guest == guest);
        var covered = await CoveredDisksAsync(found);
        disks.List.Update(own, one => one with { IsCovered = one.State == AttachmentState.Writer && covered.Contains(one.Disk) });
        await EndAsync(guest, own);
    }

    /// <summary>Ends the guest's previous run if the node has missed that it stopped.</summary>
    public async Task EndMissedRunAsync(string guest)
    {
        var own = disks.List.All.FindAll(one => one.Guest == guest && !one.HasEnded);
        if (!own.IsEmpty && own.TrueForAll(HasExited))
        {
            await EndAsync(guest, own);
        }
    }

    public async Task EndAsync(string guest, IReadOnlyList<Attachment> attachments)
    {
        var domain = LibvirtAddress.DomainOf(guest)!.Value;
        if (attachments.FirstOrDefault(one => disks.List.Current(one) is { HasEnded: false }) is { } open)
        {
            await definitions.EndAsync(domain, open.GuestName ?? "");
        }
        await saved.EndAsync(domain, attachments);
        disks.List.Update(attachments, one => one with { HasEnded = true });
        if (!disks.List.All.Exists(one => one.Guest == guest && !one.HasEnded))
        {
            await host.Guests.ForgetAtAsync(guest);
        }
        await managed.ReleaseAsync(attachments);
    }

    /// <returns>The ids of the disks that have an external snapshot above them.</returns>
    async Task<List<Guid>> CoveredDisksAsync(IReadOnlyList<PoolDisk> found)
    {
        var covered = found.Where(disk => disk.Above > 0).ToList();
        if (covered is [])
        {
            return [];
        }
        var map = DiskMap.Of(await host.Volumes.ReadAsync());
        return [.. covered.Select(disk => disk.TopIn(map)).OfType<VolumeInfo>().Select(map.AddressOf)];
    }
}
