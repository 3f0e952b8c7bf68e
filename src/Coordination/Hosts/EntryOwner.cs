namespace OvirtSpm.Coordination.Hosts;

/// <summary>Whose activations are recorded under a host id.</summary>
enum EntryOwner
{
    /// <summary>There are none, or the storage does not show whose they are.</summary>
    None,

    /// <summary>This machine's, and its guests may be running.</summary>
    ThisBoot,

    /// <summary>This machine's, from before it was rebooted.</summary>
    EarlierBoot,

    OtherMachine,
}
