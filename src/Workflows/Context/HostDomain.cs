namespace OvirtSpm.Workflows.Context;

/// <summary>A domain that this host has settings for.</summary>
/// <param name="File">The path of its node's settings file.</param>
/// <param name="Problem">Why the settings file cannot be read, in which case the options are a guess; otherwise null.</param>
sealed record HostDomain(string Name, string File, NodeOptions Options, string? Problem = null)
{
    /// <summary>The node's advertised address if it is behind the gateway's port; null if it listens itself.</summary>
    public NodeAddress? SharedAddress { get; init; }

    public string Url => LocalSocket.AddressOf(SocketPlace.OfApi(Options.State));

    public bool IsRunning => LocalSocket.Answers(SocketPlace.OfApi(Options.State));

    /// <summary>The domain is on local storage, and <c>spm-local@.service</c> runs its node.</summary>
    public bool IsLocal => Options.State == LocalStateOf(Name);

    public string Unit => Name switch
    {
        DomainSet.First => "spm-node",
        _ when IsLocal => $"spm-local@{Name}",
        _ => $"spm-node@{Name}",
    };

    /// <summary>The state directory, which must match <c>spm-local@.service</c>.</summary>
    public static string LocalStateOf(string name) => $"{NodeOptions.DefaultState}-{name}";
}
