namespace OvirtSpm.Api.Http;

/// <param name="Who">For people: "root", "user 1000", "host id 3".</param>
/// <param name="HasToken">He is known by that: other nodes, on whichever machine, do not know him by his user.</param>
/// <param name="From">The address from which he asked another host; null where he asks this one.</param>
sealed record Caller(Role Role, string Who, bool HasToken = false, string? From = null)
{
    /// <summary>Whoever reaches a node that asks nobody who he is.</summary>
    public static readonly Caller Anybody = new(Role.Admin, "anybody");

    public bool IsAnybody => ReferenceEquals(this, Anybody);

    /// <summary>How a host of the pool says for whom it asks, and from where.</summary>
    public string ToHeader(string? from) => $"{Role} {Uri.EscapeDataString(Who)} {(HasToken ? "token" : "user")} {from}".TrimEnd();

    /// <returns>Null for what is none.</returns>
    public static Caller? Of(string header) =>
        header.Split(' ') is [var role, { Length: > 0 } who, var kind, .. var from] && Enum.TryParse<Role>(role, out var known) && Enum.IsDefined(known)
            ? new Caller(known, Uri.UnescapeDataString(who), kind == "token", from.FirstOrDefault()) : null;
}
