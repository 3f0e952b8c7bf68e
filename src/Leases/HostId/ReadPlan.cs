using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.HostId;

/// <summary>How much of the lockspace the next renewal reads.</summary>
/// <remarks>
/// sanlock reads all of it every time (1 MiB per host every 2 T). We read up to the highest used host id, at least 128 KiB, and everything
/// on every eighth renewal. A host that joins with a higher id is noticed a few renewals late, which can only delay declaring it dead.
/// </remarks>
internal sealed class ReadPlan(LeaseGeometry geometry, int self, int firstTurn)
{
    private const int WholeEvery = 8;
    private const int LeastBytes = 128 * 1024;
    private int turn = firstTurn % WholeEvery;
    private bool hasReadAll;

    public int NextBytes(HostTable hosts)
    {
        if (!hasReadAll || ++turn % WholeEvery == 0)
        {
            return geometry.AlignBytes;
        }

        var highest = Math.Max(self, hosts.HighestUsed);
        var needed = (uint)Math.Max(LeastBytes, highest * geometry.SectorSize);
        return Math.Min(geometry.AlignBytes, (int)System.Numerics.BitOperations.RoundUpToPowerOf2(needed));
    }

    public void RecordRead(int bytes) => hasReadAll |= bytes == geometry.AlignBytes;
}
