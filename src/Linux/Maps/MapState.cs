namespace OvirtSpm.Linux.Maps;

/// <summary>The state of one map, as the kernel reports it.</summary>
/// <param name="Number">The map's device number, as <c>MAJOR:MINOR</c>.</param>
/// <param name="HasLive">False between its creation and the first resume.</param>
/// <param name="HasInactive">A table was loaded that no resume has made live.</param>
/// <param name="Live">Empty without a live table.</param>
internal sealed record MapState(
    string Name, string Uuid, string Number, int OpenCount, bool IsSuspended, bool ReadOnly, bool HasLive, bool HasInactive, IReadOnlyList<MapTarget> Live);
