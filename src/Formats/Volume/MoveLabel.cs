using OvirtSpm.Formats.Files;
using OvirtSpm.Formats.Journal;

namespace OvirtSpm.Formats.Volume;

/// <summary>
/// R48: the slot line <c>SPM_MOVE=REQUEST</c> of a move's copy. It names the request that removes the original from the source.
/// </summary>
public static class MoveLabel
{
    private const string Key = "SPM_MOVE";

    public static RequestId? Departure(this VolumeSlot slot) => RequestId.TryParse(slot.Other(Key), out var id) ? id : null;

    /// <summary>
    /// Sets the <c>SPM_MOVE</c> line, unless a long description leaves no room for it. An interrupted move then needs an operator.
    /// </summary>
    public static VolumeSlot WithDeparture(this VolumeSlot slot, RequestId? id)
    {
        var labeled = slot.WithOther(Key, id?.ToString());
        var arriving = (labeled with { Legality = VolumeLegality.Illegal }).WithMovedFrom(slot.Domain);
        return arriving.Write(new byte[SlotGeometry.TextBytes]) == SlotError.None ? labeled : slot.WithOther(Key, null);
    }
}
