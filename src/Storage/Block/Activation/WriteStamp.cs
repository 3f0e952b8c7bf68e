using System.Text;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>G7: a value that changes whenever a host makes a volume writable.</summary>
/// <remarks>
/// The stamp is the text <c>SPM_WRITER host generation timestamp</c>, 4 KiB before the end of the volume's lease area, where sanlock stores
/// nothing. The host's entry in the activation map covers the write. Readers only compare it.
/// </remarks>
static class WriteStamp
{
    const int FromEndBytes = 4096, ComparedBytes = 64;

    public static Task RenewAsync(PoolDomain domain, int slot, Membership writer, TimeProvider clock) =>
        WriteAsync(domain.Leases, slot, $"{writer.Identity.HostId} {writer.Generation} {clock.GetTimestamp()}");

    public static async Task WriteAsync(ILeaseArea leases, int slot, string value)
    {
        var sector = new byte[leases.SectorSize];
        Encoding.ASCII.GetBytes($"SPM_WRITER {value}\n", sector);
        await leases.WriteAsync(OffsetOf(slot), sector);
    }

    public static async Task<string> ReadAsync(PoolDomain domain, int slot)
    {
        var sector = new byte[domain.Leases.SectorSize];
        await domain.Leases.ReadAsync(OffsetOf(slot), sector);
        return Convert.ToBase64String(sector, 0, ComparedBytes);
    }

    static long OffsetOf(int slot) => SlotGeometry.LeaseOffsetBytes(slot) + DomainLimits.AlignmentBytes - FromEndBytes;
}
