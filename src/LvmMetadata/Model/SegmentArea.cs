namespace OvirtSpm.LvmMetadata.Model;

/// <summary>Where one stripe of a segment begins.</summary>
/// <param name="PvIndex">The index of the physical volume, or -1 if the area is in another logical volume.</param>
/// <param name="Name">As in the text: <c>pv0</c> or a logical volume's name.</param>
/// <param name="StartExtent">The area's first extent on that volume.</param>
public readonly record struct SegmentArea(int PvIndex, string Name, long StartExtent);
