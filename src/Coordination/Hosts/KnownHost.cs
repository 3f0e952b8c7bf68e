using System.Globalization;

namespace OvirtSpm.Coordination.Hosts;

/// <summary>One host id as the lockspace and the host records show it.</summary>
/// <param name="Record">The newest valid record, of any generation; null if there is none.</param>
sealed record KnownHost(int Id, HostView View, HostRecord? Record)
{
    /// <summary>From this number on, the hosts with one problem share a message.</summary>
    public const int Many = 5;

    public HostState State => View.State;

    /// <summary>The name from the host record or the lease, or the number of a host id that was never used.</summary>
    public string Name => Record?.Name ?? (View.Name.Length > 0 ? View.Name : $"{Id}");

    /// <summary>No host has ever held this host id.</summary>
    public bool IsUnused => View is { State: HostState.Free, Generation: 0 } && Record is null;

    public static async Task<IReadOnlyList<KnownHost>> AllAsync(Membership membership)
    {
        var hosts = new List<KnownHost>();
        foreach (var view in membership.Keeper?.Hosts.Snapshot() ?? [])
        {
            hosts.Add(await OfAsync(membership, view));
        }
        return hosts;
    }

    /// <summary>
    /// Returns the matching hosts, free ids last. A name can match several, because a node that changes its id leaves its old record
    /// behind.
    /// </summary>
    /// <param name="host">Host id or name.</param>
    /// <param name="orUnused">Also accept a host id that was never used.</param>
    /// <exception cref="Refusal">No host matches, or this node has not read the hosts yet.</exception>
    public static async Task<IReadOnlyList<KnownHost>> FindAsync(Membership membership, string host, bool orUnused = false)
    {
        // Until it has joined, a node has read nothing about the pool's hosts.
        var hasReadHosts = membership.Keeper?.Hosts.HighestUsed > 0;
        Refusal Unknown(string why) => hasReadHosts
            ? Refusal.NotFound($"{why}. 'spm host list' shows the hosts.")
            : Refusal.Unavailable("this node is starting and has not read the pool's host list yet. Try again in a moment.");
        if (int.TryParse(host, NumberStyles.None, CultureInfo.InvariantCulture, out var id))
        {
            return SpmLayout.IsHost(id) && membership.Keeper?.Hosts.Find(id) is { } view && await OfAsync(membership, view) is var known && (orUnused || !known.IsUnused)
                ? [known]
                : throw Unknown($"host id {host} was never used in this pool");
        }
        var named = (await AllAsync(membership)).Where(known => known.Record?.Name == host).OrderBy(known => known.State == HostState.Free).ToList();
        return named.Count > 0 ? named : throw Unknown($"no host is named '{host}'");
    }

    static async Task<KnownHost> OfAsync(Membership membership, HostView view) =>
        new(view.Id, view, membership.RecordOf(view.Id, view.Generation) ?? await membership.ReadRecordAsync(view.Id));

    public override string ToString() => Label(Id, Name);

    /// <summary>Formats a host id for messages, with its name if that is known.</summary>
    public static string Label(int hostId, string? name) => name is null ? $"host id {hostId}" : $"'{name}' (host id {hostId})";

    /// <summary>Opens a sentence for each of a few hosts, up to its "is". Many hosts share one sentence, with "are".</summary>
    public static List<string> Subjects(IReadOnlyList<int> hosts, Func<int, string> label) => hosts.Count < Many
        ? [.. hosts.Select(host => $"{label(host)} is")] : [$"{Some(hosts, label)} are"];

    /// <summary>Names the first of <see cref="Many"/> or more hosts, and counts the others.</summary>
    public static string Some(IReadOnlyList<int> hosts, Func<int, string> label) =>
        $"{string.Join(", ", hosts.Take(Many - 2).Select(label))} and {hosts.Count - (Many - 2)} more hosts";
}
