namespace OvirtSpm.Coordination.Hosts;

/// <summary>The host id leases of an ovirt-spm pool or of an unadopted oVirt domain.</summary>
interface IHostIds
{
    /// <summary>The domain's location, as the user specified it.</summary>
    string Path { get; }

    /// <summary>The lockspace: one sector for each host id.</summary>
    ILeaseArea Ids { get; }

    LeaseTiming Timing { get; }
}
