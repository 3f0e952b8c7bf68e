using System.Text;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>G7: a value that changes whenever a host makes a volume writable.</summary>
/// <remarks>
/// The stamp is the text <c>SPM_WRITER host generation timestamp</c>, 4 KiB before the end of the volume's lease area, where sanlock stores
/// nothing. An activation appends the volume's generation; a change that is no activation begins with a word instead of the host id.
/// The host's entry in the activation map covers the write.
/// </remarks>
static class WriteStamp
{
    const int FromEndBytes = 4096, ComparedBytes = 64;

    public static Task RenewAsync(PoolDomain domain, int slot, Membership writer, TimeProvider clock, long? volumeGeneration = null) =>
        WriteAsync(domain.Leases, slot, $"{writer.Identity.HostId} {writer.Generation} {clock.GetTimestamp()} {volumeGeneration}".Trim());

    /// <summary>Whether nothing has changed the volume since this host last made it writable.</summary>
    public static async Task<bool> IsLastWriterAsync(PoolDomain domain, int slot, int hostId, long volumeGeneration)
    {
        var text = Encoding.ASCII.GetString(Convert.FromBase64String(await ReadAsync(domain, slot)));
        return text.Split('\n')[0].Split(' ') switch
        {
            ["SPM_WRITER", var host, _, _] => host == $"{hostId}",
            ["SPM_WRITER", var host, _, _, var generation] => host == $"{hostId}" && generation == $"{volumeGeneration}",
            // Version 1.0.0 wrote no stamp.
            var words => words[0] != "SPM_WRITER",
        };
    }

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
