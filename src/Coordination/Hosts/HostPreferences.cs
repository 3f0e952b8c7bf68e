namespace OvirtSpm.Coordination.Hosts;

/// <summary>What a host was told to want; kept in its record on the LUN, where every host reads it.</summary>
/// <remarks>There it outlives the process and its state directory. A host that does not run cannot be told; it does not campaign either.</remarks>
/// <param name="Preference">0 to 100: the host with more should be SPM.</param>
/// <param name="Maintenance">It does not want to be SPM.</param>
public readonly record struct HostPreferences(int Preference, bool Maintenance);
