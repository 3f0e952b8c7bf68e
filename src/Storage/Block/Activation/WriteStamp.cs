using System.Text;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>G7: a value that changes whenever a host makes a volume writable.</summary>
/// <remarks>
/// The stamp is the text <c>SPM_WRITER host generation timestamp</c>, 4 KiB before the end of the volume's lease area, where sanlock stores
/// nothing. An activation appends <c>VOLUME-GENERATION:START-OF-LV-UUID:CHAIN-LENGTH</c> and the boot id. A change that is no activation
/// begins with a word instead of the host id. The host's entry in the activation map covers the write. A reduction leaves the content and
/// the stamp as they are, and copies the stamp to 8 KiB before the end.
/// </remarks>
static class WriteStamp
{
    const int FromEndBytes = 4096, ComparedBytes = 64;

    public static Task RenewAsync(PoolDomain domain, DomainView view, VolumeInfo volume, Membership writer, TimeProvider clock)
    {
        var value = $"{writer.Identity.HostId} {writer.Generation} {clock.GetTimestamp()} {StateOf(view, volume)}";
        return WriteAsync(domain.Leases, volume.Tags.Slot!.Value, $"{value} {writer.Identity.BootId}");
    }

    /// <summary>Whether nothing has changed the volume since this host, in this boot, last made it writable.</summary>
    public static async Task<bool> IsLastWriterAsync(PoolDomain domain, DomainView view, VolumeInfo volume, HostIdentity self)
    {
        var slot = volume.Tags.Slot!.Value;
        var stamp = await ReadSectorAsync(domain.Leases, OffsetOf(slot));
        var reduced = await ReadSectorAsync(domain.Leases, CopyOffsetOf(slot));
        return !stamp.SequenceEqual(reduced) && Encoding.ASCII.GetString(stamp).Split('\n')[0].Split(' ') switch
        {
            // Version 1.1.0 recorded nothing about the volume.
            ["SPM_WRITER", var host, _, _] => host == $"{self.HostId}",
            ["SPM_WRITER", var host, _, _, var state, var boot] =>
                host == $"{self.HostId}" && state == StateOf(view, volume) && boot == $"{self.BootId}",
            _ => false,
        };
    }

    /// <summary>False only if no host has ever made this volume writable. The stamp may be that of the slot's former volume.</summary>
    public static async Task<bool> MayBeWrittenAsync(PoolDomain domain, DomainView view, VolumeInfo volume)
    {
        var stamp = await ReadSectorAsync(domain.Leases, OffsetOf(volume.Tags.Slot!.Value));
        return Encoding.ASCII.GetString(stamp).Split('\n')[0].Split(' ') switch
        {
            ["SPM_WRITER", _, _, _, var state, _] => state.Contains($":{LvOf(view, volume)}:", StringComparison.Ordinal),
            ["SPM_WRITER", ..] => true,
            _ => false,
        };
    }

    /// <returns>The id of the host that has last made this volume writable; null if the stamp is not that of such an activation.</returns>
    public static async Task<int?> LastWriterAsync(PoolDomain domain, DomainView view, VolumeInfo volume)
    {
        var stamp = await ReadSectorAsync(domain.Leases, OffsetOf(volume.Tags.Slot!.Value));
        return Encoding.ASCII.GetString(stamp).Split('\n')[0].Split(' ') is ["SPM_WRITER", var host, _, _, var state, _]
            && state.Contains($":{LvOf(view, volume)}:", StringComparison.Ordinal) && int.TryParse(host, out var id) ? id : null;
    }

    /// <summary>R10: the freed extents may hold writes that a QEMU has not yet entered in its tables, so it must not return.</summary>
    public static async Task NoteReductionAsync(ILeaseArea leases, int slot) =>
        await leases.WriteAsync(CopyOffsetOf(slot), await ReadSectorAsync(leases, OffsetOf(slot)));

    public static async Task WriteAsync(ILeaseArea leases, int slot, string value)
    {
        var sector = new byte[leases.SectorSize];
        Encoding.ASCII.GetBytes($"SPM_WRITER {value}\n", sector);
        await leases.WriteAsync(OffsetOf(slot), sector);
    }

    public static async Task<string> ReadAsync(PoolDomain domain, int slot) =>
        Convert.ToBase64String(await ReadSectorAsync(domain.Leases, OffsetOf(slot)), 0, ComparedBytes);

    /// <summary>A volume that is restored, or moved away and back, keeps its name and generation, but gets a new LV.</summary>
    /// <remarks>A merge of older snapshots changes only the length of the chain.</remarks>
    static string StateOf(DomainView view, VolumeInfo volume)
    {
        var layers = (ImageChain.Of(volume, view.Find) as ImageChain.Whole)?.Volumes.Count;
        return $"{volume.Slot!.Generation}:{LvOf(view, volume)}:{layers}";
    }

    static string LvOf(DomainView view, VolumeInfo volume) => view.Group.Find(volume.Name)!.Uuid.ToString()[..6];

    static async Task<byte[]> ReadSectorAsync(ILeaseArea leases, long offset)
    {
        var sector = new byte[leases.SectorSize];
        await leases.ReadAsync(offset, sector);
        return sector;
    }

    static long OffsetOf(int slot) => SlotGeometry.LeaseOffsetBytes(slot) + DomainLimits.AlignmentBytes - FromEndBytes;

    static long CopyOffsetOf(int slot) => OffsetOf(slot) - FromEndBytes;
}
