using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Simulation.Pool;

/// <summary>C9: nothing on the LUN names an owner that is not there. Looked at when all is healed and a while has passed.</summary>
internal static class GhostCheck
{
    /// <returns>Who is named and is not there; null when nobody is.</returns>
    public static string? Find(PoolWorld world)
    {
        var sector = new byte[world.Disk.SectorSize];
        world.Disk.Bytes.Read(world.SpmLeaseOffset, sector);
        if (LeaderRecord.TryParse(LeaderKind.Resource, sector, out var lease) != RecordError.None)
        {
            return "the SPM lease cannot be believed";
        }

        return lease!.OwnerId != (ulong)(world.Leader?.Id ?? 0)
            ? $"the SPM lease names host {lease.OwnerId}, the SPM is host {world.Leader?.Id}"
            : world.Hosts.Select(host => Find(world, host)).FirstOrDefault(ghost => ghost is not null);
    }

    /// <summary>The slots in the maps of hosts that are off and were not fenced.</summary>
    public static List<int> SlotsOfDeadHosts(PoolWorld world) =>
    [
        .. world.Hosts.Where(host => host.IsOff && FencedBoot.In(world.Group.Tags).All(boot => boot.Host != host.Id))
            .SelectMany(host => MapOf(world, host).Active()).Select(entry => entry.Slot),
    ];

    /// <summary>Whether the host's map lists the volume that owns a byte of the LUN.</summary>
    public static bool IsInMap(PoolWorld world, PoolHost host, long offsetBytes) =>
        world.Group.Find(world.Metadata.OwnerOf(offsetBytes) ?? "") is { } owner
        && MapOf(world, host).Active().Any(entry => entry.Slot == VolumeTags.Parse(owner.Tags, out _).Slot);

    private static HostActivations MapOf(PoolWorld world, PoolHost host)
    {
        var place = HostActivations.Place(world.Domain.Layout, host.Id);
        var sectors = new byte[place.SizeBytes];
        world.Disk.Bytes.Read(world.Places.Spm + place.OffsetBytes, sectors);
        return HostActivations.Read(world.Domain.Layout, world.Domain.Superblock.Pool, host.Id, sectors);
    }

    private static string? Find(PoolWorld world, PoolHost host)
    {
        foreach (var (slot, mode) in MapOf(world, host).Active())
        {
            var volume = MetadataCheck.VolumesOf(world.Group).FirstOrDefault(lv => VolumeTags.Parse(lv.Tags, out _).Slot == slot);
            if (volume is null || host.Activator?.Find(Guid.Parse(volume.Name)) is not { Export.IsClosed: false })
            {
                return $"the activation map of host {host.Id} has slot {slot} ({mode}, {volume?.Name ?? "no volume"}), which is not active there";
            }
        }

        return null;
    }
}
