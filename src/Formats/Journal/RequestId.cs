using System.Globalization;
using System.Security.Cryptography;

namespace OvirtSpm.Formats.Journal;

/// <summary>R24: uniquely identifies a request by its host, the instance of the requesting process, and a counter.</summary>
/// <param name="Host">The requesting host's id; 0 for a user's command.</param>
/// <param name="Instance">A random id of the requesting process, whose counter restarts with each run.</param>
/// <param name="Counter">The request's number within that process, starting at 1.</param>
public readonly record struct RequestId(int Host, Guid Instance, ulong Counter)
{
    /// <summary>The host of the ids under which the journal keeps notes about requests. No real host has it.</summary>
    public const int NoteHost = ushort.MaxValue - 1;

    /// <summary>H35: the host of the ids of an operation on a whole guest. Their instance is the operation's attempt.</summary>
    public const int AttemptHost = ushort.MaxValue - 2;

    /// <summary>The client that the counter belongs to.</summary>
    public (int Host, Guid Instance) Client => (Host, Instance);

    /// <summary>The journal reserves host 65535 for operations without a request id.</summary>
    public bool IsValid => Host is >= 0 and < ushort.MaxValue && Instance != Guid.Empty && Counter > 0;

    /// <summary>Parses an id such as <c>3.0f8fad5bd9cb469fa16570867728950e.17</c>.</summary>
    public static bool TryParse(string? text, out RequestId id)
    {
        id = default;
        if (text?.Split('.') is not [var host, var instance, var counter]
            || !int.TryParse(host, NumberStyles.None, CultureInfo.InvariantCulture, out var hostId)
            || !Guid.TryParseExact(instance, "N", out var drawn)
            || !ulong.TryParse(counter, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            return false;
        }

        id = new RequestId(hostId, drawn, number);
        return id.IsValid;
    }

    /// <summary>
    /// The id under which a rolled-back request is retried. It is derived from this id, so a caller that repeats this id also finds the
    /// retry.
    /// </summary>
    public RequestId AfterRollback() => this with { Instance = new Guid(SHA256.HashData(Instance.ToByteArray()).AsSpan(0, 16)) };

    /// <summary>The id under which the journal keeps a further fact about this request.</summary>
    public RequestId Note(string subject) => new(NoteHost, UuidOf($"{subject}\n{this with { Counter = 0 }}"), Counter);

    /// <summary>The id under which the journal keeps the outcome of a guest's task.</summary>
    public static RequestId OfOperation(ulong operation) => new(NoteHost, UuidOf($"operation\n{operation:x16}"), 1);

    /// <summary>The operation number of the guest's task that has this idempotency key.</summary>
    public static ulong OperationOf(Guid key) => BitConverter.ToUInt64(SHA256.HashData(key.ToByteArray()));

    /// <summary>The UUID of the overlay with which a guest's task covers a volume.</summary>
    public static Guid OverlayOf(ulong operation, Guid volume) => UuidOf($"overlay\n{operation:x16}\n{volume}");

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Host}.{Instance:N}.{Counter}");

    /// <summary>A repeated request gets the same UUID, and so creates one volume or starts one guest task.</summary>
    public static Guid UuidOf(string request)
    {
        var bytes = System.Security.Cryptography.SHA256.HashData(System.Text.Encoding.UTF8.GetBytes(request));
        (bytes[6], bytes[8]) = ((byte)(bytes[6] & 0x0F | 0x40), (byte)(bytes[8] & 0x3F | 0x80));
        return new Guid(bytes.AsSpan(0, 16), bigEndian: true);
    }
}
