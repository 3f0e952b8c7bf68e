using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Coordination.UserLeases;

/// <summary>The state of a lease's leader record, for garbage collection.</summary>
enum LeaseFact
{
    None,
    Free,
    Held,
    Damaged,
}

/// <summary>Checks whether a lease exists at an offset, and in which state.</summary>
static class LeaseProbe
{
    public static async Task<(LeaseFact Fact, string Name)> AtAsync(IControlArea controlArea, ILeaseArea area, long offsetBytes)
    {
        var sector = new byte[controlArea.SectorSize];
        await area.ReadAsync(offsetBytes, sector);
        return LeaderRecord.TryParse(LeaderKind.Resource, sector, out var leader) switch
        {
            RecordError.WrongMagic or RecordError.Cleared => (LeaseFact.None, ""),
            RecordError.None when leader!.Timestamp == 0 => (Of(LeaseFact.Free), leader.Resource.ToString()),
            RecordError.None => (Of(LeaseFact.Held), leader!.Resource.ToString()),
            _ => (LeaseFact.Damaged, ""),
        };

        // A lease of another lockspace is left over from an earlier domain on this storage.
        LeaseFact Of(LeaseFact fact) => leader!.Lockspace.Matches(LeaseName.Of(controlArea.Lockspace)) ? fact : LeaseFact.None;
    }
}
