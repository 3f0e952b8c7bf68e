namespace OvirtSpm.Linux.Maps;

/// <summary>The state of one map, as the kernel reports it.</summary>
/// <param name="Number">The map's device number, as <c>MAJOR:MINOR</c>.</param>
/// <param name="HasLive">Whether the map has a live table. A new map has none until it is first resumed.</param>
/// <param name="HasInactive">A table was loaded that no resume has made live.</param>
/// <param name="Live">The live table; empty if there is none.</param>
internal sealed record MapState(
    string Name, string Uuid, string Number, int OpenCount, bool IsSuspended, bool ReadOnly, bool HasLive, bool HasInactive, IReadOnlyList<MapTarget> Live);
