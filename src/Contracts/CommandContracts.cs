using System.Text.Json.Serialization;

namespace OvirtSpm.Contracts;

// The JSON of commands that combine several replies.

/// <param name="Token">The access token. It is shown only once, because the pool stores only a hash of its secret.</param>
sealed record AccessAddReply(string Name, string Role, DateTimeOffset? Ends, string Token);

/// <summary>The result of a command that changes a whole guest.</summary>
/// <param name="Changed">False if there was nothing to do, or an earlier request with the same id has done the work.</param>
/// <param name="Guest">The guest, or its first clone. Null if an earlier request has done the work.</param>
sealed record GuestChangeReply(bool Changed, DefinitionReply? Guest, string Request)
{
    /// <inheritdoc cref="DiskTaskDetails.Clones"/>
    public IReadOnlyList<CloneReply>? Clones { get; init; }
}

/// <param name="Revision">Null for a guest that is not registered.</param>
/// <param name="DomainName">Set if the list covers several domains.</param>
sealed record GuestListEntry(string Name, string State, string? Host, string? Revision, string? DomainName = null)
{
    /// <inheritdoc cref="DefinitionReply.Restart"/>
    public bool? Restart { get; init; }

    /// <inheritdoc cref="DefinitionReply.Wanted"/>
    public string? Wanted { get; init; }

    /// <inheritdoc cref="DefinitionReply.Reason"/>
    public string? Reason { get; init; }

    /// <inheritdoc cref="DefinitionReply.Autostart"/>
    public bool? Autostart { get; init; }

    /// <inheritdoc cref="DefinitionReply.Order"/>
    public int? Order { get; init; }

    /// <inheritdoc cref="DefinitionReply.Hosts"/>
    public IReadOnlyList<string>? Hosts { get; init; }

    /// <summary>Null for a guest that is not registered.</summary>
    public long? MemoryBytes { get; init; }

    /// <summary>This and the next two are set only with <c>--addresses</c>.</summary>
    public IReadOnlyList<string>? Macs { get; init; }

    /// <inheritdoc cref="GuestRunReply.Addresses"/>
    public IReadOnlyList<string>? Addresses { get; init; }

    /// <inheritdoc cref="GuestRunReply.Agent"/>
    public string? Agent { get; init; }

    /// <summary>The space of its writable disks and their snapshots, in all domains.</summary>
    public long UsedBytes { get; init; }

    /// <summary>The ids of those disks, or the UUIDs of their tops.</summary>
    [JsonIgnore]
    public IReadOnlyList<string> Disks { get; set; } = [];
}

/// <summary>A domain of the host, in <c>spm domain list</c> and <c>spm status</c>.</summary>
sealed record DomainRow(string Name, bool Home, string State, string? Location, DomainReply? Domain, StatusReply? Status, string? Error);

/// <param name="Left">The number of disks that are still in the domain.</param>
sealed record DrainResult(IReadOnlyList<DrainedDisk> Volumes, int Left);

/// <param name="Disk">The new top volume of the first disk.</param>
/// <param name="Guest">Null if no guest was running.</param>
sealed record SnapshotTakenReply(string Name, VolumeReply? Disk, GuestProgress? Guest);
