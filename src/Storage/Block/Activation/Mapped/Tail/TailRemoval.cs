using OvirtSpm.Linux.Maps;

namespace OvirtSpm.Storage.Block.Activation.Mapped.Tail;

/// <summary>Removes the maps of a <see cref="TailStack"/>.</summary>
/// <remarks>R47: holds are resumed first. A read stays queued in a hold after its process was killed, and a removal waits for it.</remarks>
static class TailRemoval
{
    /// <returns>False if the guest's map is open; all maps then stay.</returns>
    public static bool TryRemove(IDeviceMapper mapper, MapIdentity volume)
    {
        var guest = TailLayers.GuestOf(volume);
        var state = mapper.Find(guest.Uuid);
        if (state is { OpenCount: > 0 })
        {
            return false;
        }
        var below = mapper.LayersOf(volume.Uuid).Where(uuid => uuid != guest.Uuid).ToList();
        var resumed = ResumeHolds(mapper, below);
        if (state is not null && !mapper.Remove(guest.Uuid))
        {
            resumed.ForEach(mapper.Suspend);
            return false;
        }
        mapper.RemoveNode(guest.Name);
        RemoveEach(mapper, below);
        return true;
    }

    /// <summary>Removes gates and holds that no guest can reach. They keep each other open, so this takes several passes.</summary>
    public static void RemoveEach(IDeviceMapper mapper, List<string> uuids)
    {
        ResumeHolds(mapper, uuids);
        try
        {
            while (uuids.FindAll(uuid => !mapper.Remove(uuid)) is var open && open.Count < uuids.Count)
            {
                uuids = open;
            }
            uuids.ForEach(mapper.RemoveWhenClosed);
        }
        catch (RemovalStuckException)
        {
            // The node's status reports the stuck removal. The volume's next activation or deactivation removes the rest.
        }
    }

    static List<string> ResumeHolds(IDeviceMapper mapper, List<string> uuids)
    {
        var holds = uuids.Where(TailLayers.IsHold).Select(mapper.Find).OfType<MapState>()
            .Where(hold => hold is { IsSuspended: true, HasLive: true }).ToList();
        foreach (var hold in holds)
        {
            // R17: replaces any inactive table, which could lead into the volume.
            mapper.Load(hold.Uuid, MapTable.Error(hold.Live), readOnly: false);
            mapper.Resume(hold.Uuid);
        }
        return holds.ConvertAll(hold => hold.Uuid);
    }
}
