namespace OvirtSpm.Node.Kinds;

/// <summary>What a host needs before a node can serve a domain.</summary>
/// <param name="Location">The domain's location for the settings file, in a form that survives a reboot.</param>
sealed record HostPreparation(string Location, bool NeedsWatchdog = false)
{
    /// <summary>Rows for the plan that the user confirms.</summary>
    public IReadOnlyList<string[]> Plan { get; init; } = [];

    public Action Apply { get; init; } = () => { };

    /// <summary>R64: every path to the LUN is Fibre Channel or SAS.</summary>
    public bool HasSeparateNetworks { get; init; }

    /// <summary>The lease time of the NFS server on which a new domain is to be stored.</summary>
    public int? LeaseSeconds { get; init; }

    /// <summary>For storage that needs no preparation.</summary>
    public static HostPreparation Of(string given) =>
        new(given.Contains(':') && !Path.Exists(given) ? given : Path.TrimEndingDirectorySeparator(Path.GetFullPath(given)));
}
