namespace OvirtSpm.Contracts;

/// <summary>A rejected or failed request. The message states what failed, why, and what to do about it.</summary>
/// <remarks>A command exits with code 1, and an HTTP request gets the status for <see cref="Code"/>.</remarks>
public sealed class Refusal(RefusalCode code, string message) : Exception(message)
{
    public RefusalCode Code { get; } = code;

    /// <summary>A machine-readable cause where one code has several, e.g. <c>VDI_IS_TEMPLATE</c>; usually null.</summary>
    public string? Reason { get; init; }

    /// <summary>The name of the host that blocks the request; usually null.</summary>
    public string? Host { get; init; }

    /// <summary>R38: the host ids whose activations caused the refusal. Nothing was changed. Not sent to clients.</summary>
    public IReadOnlyList<int> BlockedBy { get; init; } = [];

    /// <summary>The transport error, if no response arrived. The message then comes from the client, not from the node.</summary>
    public string? TransportError { get; init; }

    /// <summary>The address that the client contacted, if no response arrived from there.</summary>
    public Uri? SilentNode { get; init; }

    /// <summary>No connection was established, so the request did not arrive.</summary>
    public bool NeverSent { get; init; }

    /// <summary>Another host holds the host id that the caller tried to acquire.</summary>
    public bool IsHostIdTaken { get; init; }

    /// <summary>R30: a running machine with the same machine id holds this node's host id.</summary>
    public bool IsHeldByTwin { get; init; }

    /// <summary>One of the two hosts is joining the pool, and the other does not accept its key yet.</summary>
    public bool IsHostJoining { get; init; }

    /// <summary>The server does not know the route: it is not a gateway, or not even a node.</summary>
    public bool IsUnknownRoute { get; init; }

    /// <param name="isExpected">Selects the refusals that count as no answer. By default, all do.</param>
    /// <returns>Null if the request is refused.</returns>
    internal static async Task<T?> OrNullAsync<T>(Func<Task<T>> ask, Func<Refusal, bool>? isExpected = null) where T : class?
    {
        try
        {
            return await ask();
        }
        catch (Refusal refused) when (isExpected?.Invoke(refused) != false)
        {
            return null;
        }
    }

    internal static bool IsNotFound(Refusal refused) => refused.Code == RefusalCode.NotFound;

    public Refusal Because(string? reason) => new(Code, Message) { Reason = reason };

    public static Refusal Invalid(string message) => new(RefusalCode.Invalid, message);
    public static Refusal OutOfRange(string message) => new(RefusalCode.OutOfRange, message);
    public static Refusal NotFound(string message) => new(RefusalCode.NotFound, message);
    public static Refusal Conflict(string message) => new(RefusalCode.Conflict, message);
    public static Refusal Blocked(string message, IEnumerable<int> hosts) => new(RefusalCode.Conflict, message) { BlockedBy = [.. hosts] };
    public static Refusal NoSpace(string message) => new(RefusalCode.NoSpace, message);
    public static Refusal NotLeader(string message) => new(RefusalCode.NotLeader, message);
    public static Refusal Unknown(string message) => new(RefusalCode.OutcomeUnknown, message);
    public static Refusal Unavailable(string message) => new(RefusalCode.Unavailable, message);
    public static Refusal Damaged(string message) => new(RefusalCode.Damaged, message);
    public static Refusal Unsupported(string message) => new(RefusalCode.Unsupported, message);
}

public enum RefusalCode
{
    /// <summary>The request is malformed (HTTP 400).</summary>
    Invalid,

    /// <summary>The byte range is outside the disk (416).</summary>
    OutOfRange,

    /// <summary>No such volume, domain or host (404).</summary>
    NotFound,

    /// <summary>The object already exists, or is in use (409).</summary>
    Conflict,

    /// <summary>This node is not the SPM or its deadline has passed (421).</summary>
    NotLeader,

    /// <summary>The pool is full (507).</summary>
    NoSpace,

    /// <summary>The fence closed before the writes were known to be durable. It is safe to retry (504).</summary>
    OutcomeUnknown,

    /// <summary>Storage or peer cannot be reached now (503).</summary>
    Unavailable,

    /// <summary>Data on the storage or in an image is damaged (500).</summary>
    Damaged,

    /// <summary>The caller lacks permission (403), or is not authenticated (401).</summary>
    Denied,

    /// <summary>This storage kind does not support the operation (501). The message names an alternative.</summary>
    Unsupported,
}
