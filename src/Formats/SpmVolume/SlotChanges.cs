using System.Buffers.Binary;
using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Formats.SpmVolume;

/// <summary>R54: the slots that the SPM of an epoch has changed last. It adds a slot before it writes to that slot.</summary>
/// <remarks>
/// Little-endian, one sector, one copy. A sector that is invalid, or has another epoch than the metadata, says nothing about any slot.
/// <code>
///  0 u64 magic "SPMSCHG\n"   8 u32 version 1   12 u32 CRC-32C of the sector
/// 16 u64 epoch              24 u64 count      32 16B pool uuid
/// 48 u16 × 200: the slots of the last changes, the newest first; zeros beyond the count
/// </code>
/// </remarks>
/// <param name="Count">The number of changes that were begun in this epoch.</param>
/// <param name="Recent">The slots of the last changes, the newest first.</param>
public sealed record SlotChanges(Guid Pool, ulong Epoch, ulong Count, EquatableList<int> Recent)
{
    public const int Capacity = 200;

    /// <summary>Stands for no volume or image. It ends the change that was announced before it.</summary>
    public const int NoKey = SlotGeometry.FirstSlot;

    private const ulong Magic = 0x0A474843534D5053;
    private const uint Version = 1;
    private const int RecentOffset = 48;

    /// <summary>What is announced for an image's directory or a guest's record, in place of a slot. Several UUIDs share a key.</summary>
    public static int KeyOf(Guid uuid)
    {
        var hash = uuid.ToByteArray(bigEndian: true).Aggregate(0u, (sum, part) => unchecked(sum * 31 + part));
        return NoKey + 1 + (int)(hash % (SlotGeometry.LastSlot - NoKey));
    }

    public SlotChanges With(int slot) => this with { Count = Count + 1, Recent = new([slot, .. Recent.Take(Capacity - 1)]) };

    /// <summary>The slots that may differ from what a host read after it had seen the earlier record.</summary>
    /// <remarks>That includes the newest slot of the earlier record, because its write may not have completed then.</remarks>
    /// <returns>Null if any slot may differ.</returns>
    public IReadOnlySet<int>? Since(SlotChanges earlier)
    {
        if (earlier.Epoch != Epoch || earlier.Count > Count || Count - earlier.Count >= Capacity)
        {
            return null;
        }
        return Recent.Take((int)(Count - earlier.Count) + 1).ToHashSet();
    }

    public void Format(Span<byte> sector)
    {
        SectorSeal.Open(sector, Magic, Version);
        BinaryPrimitives.WriteUInt64LittleEndian(sector[16..], Epoch);
        BinaryPrimitives.WriteUInt64LittleEndian(sector[24..], Count);
        SectorSeal.WriteUuid(sector, 32, Pool);
        foreach (var (at, slot) in Recent.Index())
        {
            BinaryPrimitives.WriteUInt16LittleEndian(sector[(RecentOffset + 2 * at)..], (ushort)slot);
        }
        SectorSeal.Close(sector);
    }

    /// <param name="record">Null unless the result is None.</param>
    public static RecordError TryParse(ReadOnlySpan<byte> sector, Guid pool, out SlotChanges? record)
    {
        record = null;
        if (SectorSeal.Check(sector, Magic, Version, pool) is var error and not RecordError.None)
        {
            return error;
        }
        var count = BinaryPrimitives.ReadUInt64LittleEndian(sector[24..]);
        var recent = new int[Math.Min(count, Capacity)];
        for (var at = 0; at < recent.Length; at++)
        {
            recent[at] = BinaryPrimitives.ReadUInt16LittleEndian(sector[(RecentOffset + 2 * at)..]);
        }
        if (!Array.TrueForAll(recent, SlotGeometry.IsSlot))
        {
            return RecordError.BadField;
        }
        record = new SlotChanges(pool, BinaryPrimitives.ReadUInt64LittleEndian(sector[16..]), count, new([.. recent]));
        return RecordError.None;
    }
}
