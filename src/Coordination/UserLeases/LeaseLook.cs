using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Coordination.UserLeases;

/// <summary>A lease's leader, as far as garbage goes.</summary>
enum LeaseFact
{
    None,
    Free,
    Held,
    Damaged,
}

/// <summary>What lies where a lease may be.</summary>
static class LeaseLook
{
    public static async Task<(LeaseFact Fact, string Name)> AtAsync(IControlArea ground, ILeaseArea area, long offsetBytes)
    {
        var sector = new byte[ground.SectorSize];
        await area.ReadAsync(offsetBytes, sector);
        return LeaderRecord.TryParse(LeaderKind.Resource, sector, out var leader) switch
        {
            RecordError.WrongMagic or RecordError.Cleared => (LeaseFact.None, ""),
            RecordError.None when leader!.Timestamp == 0 => (Of(LeaseFact.Free), leader.Resource.ToString()),
            RecordError.None => (Of(LeaseFact.Held), leader!.Resource.ToString()),
            _ => (LeaseFact.Damaged, ""),
        };

        // Of another domain: what lay here before this one was made.
        LeaseFact Of(LeaseFact fact) => leader!.Lockspace.Means(LeaseName.Of(ground.Lockspace)) ? fact : LeaseFact.None;
    }
}
