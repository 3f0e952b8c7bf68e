namespace OvirtSpm.Coordination.Hosts;

/// <summary>A host's election settings. They are stored in its host record, where every host can read them.</summary>
/// <remarks>
/// The settings survive the loss of the process and its state directory. Those of a stopped host cannot be changed, but it does not
/// campaign either.
/// </remarks>
/// <param name="Preference">0 to 100. The host with the highest value should be SPM.</param>
/// <param name="Maintenance">The host avoids the SPM role.</param>
public readonly record struct HostPreferences(int Preference, bool Maintenance);
