namespace OvirtSpm.Contracts;

/// <summary>A host that has a volume active.</summary>
/// <param name="Name">Null if the host's record cannot be read.</param>
/// <param name="HostId">Null on local storage, and for an oVirt host.</param>
/// <param name="Use">
/// <c>write</c>, <c>read</c> or <c>prepare</c>; <c>unreadable</c> if the host's activation map is damaged; or <c>possible</c> for an oVirt
/// host, which records no activations.
/// </param>
public sealed record ActiveHost(string? Name, int? HostId, string Use)
{
    public const string Write = "write", Read = "read", Prepare = "prepare", Unreadable = "unreadable", Possible = "possible";

    /// <summary>What follows the host in <see cref="VolumeReply.ActiveOn"/>.</summary>
    static readonly Dictionary<string, string> suffixes = new()
    {
        [Write] = "",
        [Read] = ", read-only",
        [Prepare] = ", being prepared",
        [Unreadable] = ", activation map unreadable: counts as in use",
        [Possible] = ", possibly",
    };

    /// <summary>The name or host id by which a request is directed to the host.</summary>
    internal string Host => Name ?? $"{HostId}";

    public static IReadOnlyList<ActiveHost> Of(VolumeReply volume) => volume.ActiveHosts ?? [];

    /// <param name="withHostId">A host without a name always shows its id.</param>
    public string Describe(bool withHostId)
    {
        var suffix = suffixes.GetValueOrDefault(Use, $", {Use}");
        if (Name is null)
        {
            return $"host id {HostId}{suffix}";
        }
        return withHostId && HostId is not null ? $"{Name} (host id {HostId}){suffix}" : Name + suffix;
    }
}
