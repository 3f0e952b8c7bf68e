using System.Text;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>G7: a value that changes whenever a host makes a volume writable.</summary>
/// <remarks>
/// The stamp is the text <c>SPM_WRITER host generation timestamp</c>, 4 KiB before the end of the volume's lease area, where sanlock stores
/// nothing. An activation appends <c>VOLUME-GENERATION:START-OF-LV-UUID</c>, and <c>x</c> if it is exclusive. A change that is no
/// activation begins with a word instead of the host id. The host's entry in the activation map covers the write.
/// </remarks>
static class WriteStamp
{
    const int FromEndBytes = 4096, ComparedBytes = 64;
    const string Exclusive = "x";

    public static Task RenewAsync(
        PoolDomain domain, DomainView view, VolumeInfo volume, Membership writer, TimeProvider clock, bool exclusive = false)
    {
        var value = $"{writer.Identity.HostId} {writer.Generation} {clock.GetTimestamp()} {StateOf(view, volume)}";
        return WriteAsync(domain.Leases, volume.Tags.Slot!.Value, exclusive ? $"{value} {Exclusive}" : value);
    }

    /// <summary>Whether nothing has changed the volume since this host last made it writable.</summary>
    public static async Task<bool> IsLastWriterAsync(PoolDomain domain, DomainView view, VolumeInfo volume, int hostId) =>
        await ReadWordsAsync(domain, volume) switch
        {
            // Version 1.1.0 recorded nothing about the volume.
            ["SPM_WRITER", var host, _, _] => host == $"{hostId}",
            ["SPM_WRITER", var host, _, _, var state, ..] => host == $"{hostId}" && state == StateOf(view, volume),
            _ => false,
        };

    /// <summary>Whether the last writer can have lost the volume at a restart of its node, and may return with unflushed writes.</summary>
    public static async Task<bool> WasExclusiveAsync(PoolDomain domain, VolumeInfo volume) =>
        await ReadWordsAsync(domain, volume) is ["SPM_WRITER", _, _, _, _, Exclusive];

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

    /// <summary>A volume that is restored, or moved away and back, keeps its name and generation, but gets a new LV.</summary>
    static string StateOf(DomainView view, VolumeInfo volume) =>
        $"{volume.Slot!.Generation}:{view.Group.Find(volume.Name)!.Uuid.ToString()[..6]}";

    static async Task<string[]> ReadWordsAsync(PoolDomain domain, VolumeInfo volume) =>
        Encoding.ASCII.GetString(Convert.FromBase64String(await ReadAsync(domain, volume.Tags.Slot!.Value))).Split('\n')[0].Split(' ');

    static long OffsetOf(int slot) => SlotGeometry.LeaseOffsetBytes(slot) + DomainLimits.AlignmentBytes - FromEndBytes;
}
