namespace OvirtSpm.Contracts;

/// <summary>The values of <see cref="Refusal.Reason"/> for requests that failed because of a failover.</summary>
public static class FailoverReasons
{
    /// <summary>The node knows of no SPM at the moment.</summary>
    public const string NoSpm = "NO_SPM";

    /// <summary>R37: the SPM is interim. Nothing was changed.</summary>
    public const string Interim = "SPM_INTERIM";

    /// <summary>The SPM stopped responding or lost its role. The request may have taken effect.</summary>
    public const string SpmLost = "SPM_LOST";

    /// <summary>R24: the next SPM has rolled the request back. Another attempt needs a new request id.</summary>
    public const string RolledBack = "ROLLED_BACK";
}
