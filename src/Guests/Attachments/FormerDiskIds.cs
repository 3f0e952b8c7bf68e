namespace OvirtSpm.Guests.Attachments;

/// <summary>Version 1.1.0 attached a disk that shares its image under the UUID of its top volume, which a snapshot makes invalid.</summary>
static class FormerDiskIds
{
    /// <summary>Gives those attachments the ids of their disks. One that is migrating keeps the id that the other host knows.</summary>
    public static async Task ReplaceAsync(AttachmentService disks)
    {
        var writers = disks.List.All.FindAll(IsSettledWriter);
        if (writers.IsEmpty)
        {
            return;
        }
        var map = DiskMap.Of(await disks.Host.Volumes.ReadAsync());
        foreach (var former in writers.Where(one => map.FindDisk(one.Disk) is null))
        {
            if ((map.FindAddress(former.Disk) ?? map.FindAddress(former.Volume)) is { } volume && map.IdOf(volume) is { } id)
            {
                using var held = await disks.List.LockAsync(former.Disk, id);
                disks.List.Update([former], now => IsSettledWriter(now) ? now with { Disk = id } : now);
            }
        }
    }

    static bool IsSettledWriter(Attachment one) => one is { State: AttachmentState.Writer, Peer: null };
}
