namespace OvirtSpm.Coordination.Hosts;

/// <summary>Whose activations are recorded under a host id.</summary>
enum EntryOwner
{
    /// <summary>There are no activations, or the storage does not show whose they are.</summary>
    None,

    /// <summary>The activations are from this machine's current boot, so their guests may be running.</summary>
    ThisBoot,

    /// <summary>The activations are from an earlier boot of this machine.</summary>
    EarlierBoot,

    OtherMachine,
}
