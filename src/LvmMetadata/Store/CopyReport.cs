using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.LvmMetadata.OnDisk;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>What was found in one metadata area.</summary>
/// <param name="PvIndex">The index of the device in the list that was read.</param>
/// <param name="PvName">The device's name, for messages.</param>
/// <param name="AreaOffsetBytes">Start of the metadata area, where its header is.</param>
/// <param name="AreaSizeBytes">Size of the area, header included.</param>
/// <param name="State">Whether the copy is current, stale, unused or damaged.</param>
/// <param name="Location">Slot 0 of the header; null if the header is invalid.</param>
/// <param name="Version">The version of the text; null if there is no valid text.</param>
/// <param name="Text">The raw text without its closing NUL; empty if there is none or its checksum is wrong.</param>
public sealed record CopyReport(
    int PvIndex,
    string PvName,
    long AreaOffsetBytes,
    long AreaSizeBytes,
    CopyState State,
    TextLocation? Location,
    MetadataVersion? Version,
    ReadOnlyMemory<byte> Text)
{
    public override string ToString() => Describe();

    /// <summary>Describes the copy's location and state, for messages.</summary>
    public string Describe() =>
        $"{PvName}: metadata area at byte {AreaOffsetBytes} (sector {AreaOffsetBytes / 512}): {State.Describe()}";
}
