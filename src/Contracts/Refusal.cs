namespace OvirtSpm.Contracts;

/// <summary>Something a person asked for that is not done, with what failed, why, and what to do about it.</summary>
/// <remarks>Ends a verb with exit code 1 and an HTTP request with <see cref="Code"/>'s status; never used for flow inside the pool.</remarks>
public sealed class Refusal(RefusalCode code, string message) : Exception(message)
{
    public RefusalCode Code { get; } = code;

    /// <summary>For programs, where one code has several causes, e.g. <c>VDI_IS_TEMPLATE</c>; null for most.</summary>
    public string? Reason { get; init; }

    /// <summary>Name of the host that is in the way; null for most.</summary>
    public string? Host { get; init; }

    /// <summary>R38: the host ids whose activations caused the refusal. Nothing was changed. Not sent to clients.</summary>
    public IReadOnlyList<int> BlockedBy { get; init; } = [];

    /// <summary>What came instead of an answer, when none did: the message is the caller's own, not the node's that was asked.</summary>
    public string? Silence { get; init; }

    /// <summary>No connection came about: the request certainly did not arrive.</summary>
    public bool NeverSent { get; init; }

    /// <summary>Another host holds the host id that was to be taken.</summary>
    public bool IsHostIdTaken { get; init; }

    /// <summary>Whoever was asked does not know the question: an older version, or no node.</summary>
    public bool IsUnknownThere { get; init; }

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
    /// <summary>The request itself makes no sense (HTTP 400).</summary>
    Invalid,

    /// <summary>Bytes that are not inside the disk (416).</summary>
    OutOfRange,

    /// <summary>No such volume, domain or host (404).</summary>
    NotFound,

    /// <summary>It exists already, or somebody uses it (409).</summary>
    Conflict,

    /// <summary>This node is not the SPM or its deadline has passed (421).</summary>
    NotLeader,

    /// <summary>The pool is full (507).</summary>
    NoSpace,

    /// <summary>Bytes were issued and the fence closed before they were proven durable: ask again, it is harmless (504).</summary>
    OutcomeUnknown,

    /// <summary>Storage or peer cannot be reached now (503).</summary>
    Unavailable,

    /// <summary>What is on the LUN cannot be believed; nothing is changed (500).</summary>
    Damaged,

    /// <summary>Whoever asks may not (403; 401 when it is not known who it is).</summary>
    Denied,

    /// <summary>Domains of this kind cannot do it (501); the message says what to do instead.</summary>
    Unsupported,
}
