namespace OvirtSpm.Coordination.Hosts;

/// <summary>Where hosts show that they live: of a pool of ours, or of a domain that only oVirt leads.</summary>
interface IHostIds
{
    /// <summary>What the user called the domain.</summary>
    string Path { get; }

    /// <summary>The lockspace: one sector for each host id.</summary>
    ILeaseArea Ids { get; }

    LeaseTiming Timing { get; }
}
