using OvirtSpm.LvmMetadata.OnDisk;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>Detects existing data on a device, so that it is not overwritten by accident.</summary>
public static class DeviceProbe
{
    private const long MiB = 1 << 20, DomainAreaBytes = 128 * MiB, FirstAreaAt = 4096, LargestExtentBytes = 1024 * MiB;

    /// <summary>0x12212010, with which each sector of a sanlock lockspace begins.</summary>
    private static ReadOnlySpan<byte> HostIdMagic => [0x10, 0x20, 0x21, 0x12];

    /// <returns>Empty when nothing known was found.</returns>
    /// <exception cref="IOException">The device failed.</exception>
    public static async ValueTask<IReadOnlyList<FoundSignature>> ProbeAsync(IPvArea pv)
    {
        var size = pv.SizeBytes / pv.SectorSize * pv.SectorSize;
        var head = DiskMemory.Allocate((int)Math.Min(MagicSignature.HeadBytes, size));
        var tail = DiskMemory.Allocate((int)Math.Min(MagicSignature.TailBytes, size));
        await pv.ReadAsync(0, head);
        await pv.ReadAsync(size - tail.Length, tail);
        var remains = await FindDomainRemainsAsync(pv);
        return [.. Find(head.Span, tail.Span, size), .. remains];
    }

    /// <summary>What is left of a storage domain whose start was overwritten: the second metadata area and the host id leases.</summary>
    /// <exception cref="IOException">The device failed.</exception>
    public static async ValueTask<IReadOnlyList<FoundSignature>> FindDomainRemainsAsync(IPvArea pv)
    {
        List<FoundSignature> found = [];
        var block = DiskMemory.Allocate(8192);
        async ValueTask<bool> TryReadAsync(long at)
        {
            var isInside = at > 0 && at <= pv.SizeBytes - block.Length;
            await (isInside ? pv.ReadAsync(at, block) : ValueTask.CompletedTask);
            return isInside;
        }

        var second = (pv.SizeBytes - DomainAreaBytes) / MiB * MiB;
        if (await TryReadAsync(second) && block.Span[4..].StartsWith(MdaHeader.Magic))
        {
            found.Add(new FoundSignature("second LVM2 metadata area", second + 4, MdaHeader.Magic.Length));
        }
        // Do not report a domain that an earlier release removed: it zeroed the label and headers, but left the texts and leases.
        else if (await TryReadAsync(FirstAreaAt) && !block.Span[..MdaHeader.Bytes].ContainsAnyExcept((byte)0)
            && block.Span.IndexOf("\nid = \""u8) > 0)
        {
            return found;
        }
        // The lockspace follows the first volume, which has 128 MiB or one larger extent.
        for (var first = DomainAreaBytes; first <= LargestExtentBytes; first *= 2)
        {
            var lockspace = DomainAreaBytes + MiB + first;
            if (await TryReadAsync(lockspace) && block.Span.StartsWith(HostIdMagic))
            {
                found.Add(new FoundSignature("leases of a storage domain", lockspace, HostIdMagic.Length));
            }
        }
        return found;
    }

    internal static IReadOnlyList<FoundSignature> Find(ReadOnlySpan<byte> head, ReadOnlySpan<byte> tail, long size)
    {
        var found = new List<FoundSignature>();
        for (var sector = 0; sector < PvLabel.ScanSectors && (sector + 1) * PvLabel.SectorBytes <= head.Length; sector++)
        {
            // Report a label even if its checksum is wrong, because a damaged volume may still hold valuable data.
            if (head.Slice(sector * PvLabel.SectorBytes, 8).SequenceEqual("LABELONE"u8))
            {
                found.Add(new FoundSignature("LVM2 physical volume", sector * PvLabel.SectorBytes, PvLabel.SectorBytes));
            }
        }
        foreach (var signature in MagicSignature.All)
        {
            var isHead = signature.OffsetBytes >= 0;
            var at = isHead ? signature.OffsetBytes : tail.Length + signature.OffsetBytes;
            var where = isHead ? head : tail;
            if (at >= 0 && at + signature.Magic.Length <= where.Length && where.Slice((int)at, signature.Magic.Length).SequenceEqual(signature.Magic))
            {
                found.Add(new FoundSignature(signature.What, isHead ? at : size + signature.OffsetBytes, signature.Magic.Length));
            }
        }
        if (HasPartitions(head))
        {
            found.Add(new FoundSignature("MBR partition table", 446, 66));
        }
        found.Sort(static (a, b) => a.OffsetBytes.CompareTo(b.OffsetBytes));
        return found;
    }

    /// <summary>Requires an entry with a type and a length, because boot code and FAT have the boot signature, too.</summary>
    private static bool HasPartitions(ReadOnlySpan<byte> head)
    {
        if (head.Length < 512 || head[510] != 0x55 || head[511] != 0xaa)
        {
            return false;
        }
        for (var entry = 446; entry < 510; entry += 16)
        {
            if (head[entry + 4] != 0 && (head[entry] & 0x7f) == 0 && head.Slice(entry + 12, 4).IndexOfAnyExcept((byte)0) >= 0)
            {
                return true;
            }
        }
        return false;
    }
}
