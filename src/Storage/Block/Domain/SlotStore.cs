using System.Buffers;
using OvirtSpm.Formats;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>Reads and writes the volume slots in the <c>metadata</c> volume.</summary>
sealed class SlotStore(ILeaseArea area, Guid domain, SlotLayout? layout = null)
{
    const int SlotsPerRead = 128;

    /// <summary>A read spans up to this many slots that nobody asked for, which costs less than another request.</summary>
    const int LongestGap = 4;

    readonly SlotLayout layout = layout ?? SlotLayout.Current;

    public async Task<SlotReading> ReadAsync(int slot)
    {
        var bytes = new byte[layout.StrideBytes];
        await area.ReadAsync(layout.OffsetBytes(slot), bytes);
        return SlotReading.Read(slot, bytes, domain, layout.Version);
    }

    /// <summary>Reads the given slots, batching adjacent ones: a domain with 1,947 volumes takes 16 reads.</summary>
    public async Task<IReadOnlyDictionary<int, SlotReading>> ReadAsync(IEnumerable<int> slots)
    {
        var found = new Dictionary<int, SlotReading>();
        foreach (var group in Batches(slots))
        {
            var (first, last) = (group[0], group[^1]);
            var size = (last - first + 1) * layout.StrideBytes;
            var buffer = ArrayPool<byte>.Shared.Rent(size);
            await area.ReadAsync(layout.OffsetBytes(first), buffer.AsMemory(0, size));
            foreach (var slot in group)
            {
                found[slot] = SlotReading.Read(slot, buffer.AsSpan((slot - first) * layout.StrideBytes, layout.StrideBytes), domain, layout.Version);
            }
            // Deliberately not returned after a failure: an abandoned read may still be filling the buffer.
            ArrayPool<byte>.Shared.Return(buffer);
        }
        return found;
    }

    static List<List<int>> Batches(IEnumerable<int> slots)
    {
        List<List<int>> batches = [];
        foreach (var slot in slots.Distinct().Order())
        {
            if (batches is not [.., var last] || slot - last[0] >= SlotsPerRead || slot - last[^1] - 1 > LongestGap)
            {
                batches.Add([]);
            }
            batches[^1].Add(slot);
        }
        return batches;
    }

    /// <summary>Writes the text and the record that confirms it; durable on return.</summary>
    /// <remarks>
    /// The record is written first, and has the checksums of both the old and the new text. A crash between the two writes therefore leaves
    /// the old text, which the record still validates. With 4096-byte sectors, both are in one sector and are written atomically.
    /// </remarks>
    public async Task WriteAsync(int slot, Guid volume, VolumeSlot text)
    {
        if (layout.Version != SlotLayout.Current.Version)
        {
            throw new InvalidOperationException("version 4 slots are read-only");
        }
        var head = new byte[Math.Max(area.SectorSize, SlotGeometry.TextBytes + SlotRecord.SizeBytes)];
        var at = layout.OffsetBytes(slot);
        await area.ReadAsync(at, head);
        var next = new byte[SlotGeometry.TextBytes];
        if (text.Write(next) is var error && error != SlotError.None)
        {
            throw Refusal.Invalid(
                $"the slot of volume {volume} was not written: {Explanation.Of(error, "")}. " +
                $"Give the volume a shorter name with 'spm volume rename {Shell.Word(volume)} NAME'.");
        }
        SlotRecord.For(slot, volume, domain, next, head.AsSpan(0, SlotGeometry.TextBytes)).Format(head.AsSpan(SlotRecord.OffsetBytes, SlotRecord.SizeBytes));
        if (area.SectorSize == SlotGeometry.TextBytes)
        {
            await area.WriteAsync(at + SlotRecord.OffsetBytes, head.AsMemory(SlotRecord.OffsetBytes, SlotRecord.SizeBytes));
            await area.WriteAsync(at, next);
            return;
        }
        next.CopyTo(head.AsSpan());
        await area.WriteAsync(at, head);
    }
}
