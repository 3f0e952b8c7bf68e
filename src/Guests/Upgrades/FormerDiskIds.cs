using OvirtSpm.Guests.Attachments;

namespace OvirtSpm.Guests.Upgrades;

/// <summary>Version 1.1.0 attached a disk that shares its image under the UUID of its top volume, which a snapshot makes invalid.</summary>
static class FormerDiskIds
{
    /// <summary>Gives those attachments the ids of their disks. One that is migrating keeps the id that the other host knows.</summary>
    /// <returns>False if this must be repeated after a migration.</returns>
    public static async Task<bool> ReplaceAsync(AttachmentService disks)
    {
        var writers = disks.List.All.FindAll(one => one.State == AttachmentState.Writer || one.Peer is not null);
        if (writers.IsEmpty)
        {
            return true;
        }
        var isComplete = true;
        var map = DiskMap.Of(await disks.Host.Volumes.ReadAsync());
        foreach (var former in writers.Where(one => map.FindDisk(one.Disk) is null))
        {
            if ((map.FindAddress(former.Disk) ?? map.FindAddress(former.Volume)) is { } volume && map.IdOf(volume) is { } id)
            {
                using var held = await disks.List.LockAsync(former.Disk, id);
                disks.List.Update([former], now => IsSettledWriter(now) ? now with { Disk = id } : now);
                isComplete &= disks.List.Current(former)?.Disk != former.Disk;
            }
        }
        return isComplete;
    }

    static bool IsSettledWriter(Attachment one) => one is { State: AttachmentState.Writer, Peer: null };
}
