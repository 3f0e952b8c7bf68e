namespace OvirtSpm.Formats.Domain;

/// <summary>Whether a volume group is a complete domain, according to its state tags.</summary>
public enum DomainState
{
    /// <summary>The volume group has neither the ready nor the unready tag.</summary>
    NotADomain,

    /// <summary>Creation started but has not finished. The domain may be removed, but not served.</summary>
    Unready,

    Ready,

    /// <summary>Both tags are set, which no tool does. The domain must not be served until an operator resolves this.</summary>
    Contradictory,
}
