using System.CommandLine;

namespace OvirtSpm.SpmNode.Domains;

/// <summary>The domains that a command works on if the host has several and the user names none.</summary>
abstract record DomainScope
{
    /// <summary>The command is not routed: <c>--domain</c> is always a location, or the command finds its domains itself.</summary>
    public static readonly DomainScope None = new Fixed(nameof(None));

    /// <summary>The command opens the storage itself, and a domain's name stands for its location.</summary>
    public static readonly DomainScope Storage = new Fixed(nameof(Storage));

    public static readonly DomainScope Home = new Fixed(nameof(Home));

    /// <summary>The command chooses among <see cref="DomainSet.All"/> after it has read its input.</summary>
    public static readonly DomainScope Deferred = new Fixed(nameof(Deferred));

    /// <summary>The command runs for all domains at once, and the output is merged.</summary>
    public static readonly DomainScope All = new Concurrent();

    /// <summary>The command runs for one shared domain after the other.</summary>
    public static readonly DomainScope EachShared = new Sequential();

    /// <summary>The user must name the domain: if the wrong node watched a guest, its disks would not be extended in time.</summary>
    public static readonly DomainScope NamedForGuest = new Fixed(nameof(NamedForGuest));

    /// <summary>The domain that has the volumes in an argument, or else the guest in an option.</summary>
    public static Func<ParseResult, DomainScope> Of(Argument volumes, Option<string>? guest = null, bool onlyReads = false) => parsed =>
        parsed.GetResult(volumes)?.Tokens is [_, ..] typed ? new OfVolumes([.. typed.Select(token => token.Value)], onlyReads)
        : guest is not null && parsed.GetValue(guest) is { } name ? new OfGuest(name) : Home;

    /// <summary>As <see cref="Of"/>, for a command that may leave its volumes as they are, such as an export.</summary>
    public static Func<ParseResult, DomainScope> OfSource(Argument volumes, Func<ParseResult, bool>? when = null) => parsed =>
        Of(volumes)(parsed) is OfVolumes named ? named with { KeepsVolumes = when?.Invoke(parsed) ?? true } : Home;

    /// <param name="OnlyReads">A domain that does not respond is ignored if another one has the volume.</param>
    /// <param name="Destination">The name or location of the domain that the volumes move to.</param>
    public sealed record OfVolumes(IReadOnlyList<string> Volumes, bool OnlyReads = false, string? Destination = null) : DomainScope
    {
        /// <summary>The command changes none of the volumes, so a short prefix needs only a warning.</summary>
        public bool KeepsVolumes { get; init; }
    }

    public sealed record OfGuest(string Guest) : DomainScope;

    public sealed record OfTask(string Task) : DomainScope;

    /// <summary>The best domain for a new volume, unless one already has its UUID or its unique alias.</summary>
    public sealed record NewVolume(string? Uuid = null, string? UniqueAlias = null, string? Parent = null, string? Source = null)
        : DomainScope
    {
        public bool IsRepeated { get; init; }

        public bool IsForHome { get; init; }

        public bool IsOneOfMany { get; init; }
    }

    /// <param name="Timeout">The time that each domain has; null for <see cref="Workflows.Domains.DomainQuery.Timeout"/>.</param>
    public sealed record Concurrent(TimeSpan? Timeout = null) : DomainScope;

    public sealed record Sequential : DomainScope;

    /// <param name="RunAsync">Runs in place of the command's action, and returns the exit code.</param>
    public sealed record WholeHost(Func<DomainRoute, Task<int>> RunAsync) : DomainScope;

    sealed record Fixed(string Name) : DomainScope;
}
