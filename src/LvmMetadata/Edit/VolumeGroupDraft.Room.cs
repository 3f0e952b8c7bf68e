using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.LvmMetadata.Store;

namespace OvirtSpm.LvmMetadata.Edit;

/// <summary>The draft's limit on the size of its text, which refuses one allocation before it can fail the whole commit.</summary>
public sealed partial class VolumeGroupDraft
{
    /// <summary>Null for no limit, as when acknowledged commits are replayed.</summary>
    public MetadataRoom? Room { get; init; }

    /// <returns>Null if the text has room for the volume's new segments, or the volume gets none.</returns>
    private EditOutcome? RefuseText(LogicalVolume? before, LogicalVolume after, bool isForGuest = false)
    {
        if (Room is not { } room || after.Segments.Length == before?.Segments.Length)
        {
            return null;
        }
        var batchBytes = blockBytes - From.Interior.BlockBytes;
        var textBytes = From.TextLength + batchBytes + after.Text.Block.Length - (before?.Text.Block.Length ?? 0);
        var limitBytes = isForGuest ? room.GuestBytes : room.CommonBytes;
        return textBytes < limitBytes ? null : new EditOutcome.MetadataFull(room.LimitBytes, IsReserved: textBytes < room.GuestBytes);
    }
}
