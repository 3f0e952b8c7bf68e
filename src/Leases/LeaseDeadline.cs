namespace OvirtSpm.Leases;

/// <summary>The last moment at which a write may be issued. It is compared with the boot clock immediately before each write.</summary>
/// <remarks>
/// One thread renews the deadline, and any thread may check it. It uses no timer or cancellation token: a host that slept past its deadline
/// wakes with its expiry timer and its next write both due, and either may run first.
/// </remarks>
public sealed class LeaseDeadline(TimeProvider bootClock, TimeSpan expiry)
{
    private const long Closed = long.MinValue;
    private long expiresAtTicks = Closed;

    /// <summary>The deadline as time since boot; null while the host id is not held.</summary>
    public TimeSpan? ExpiresAt => Volatile.Read(ref expiresAtTicks) is var at && at == Closed ? null : TimeSpan.FromTicks(at);

    /// <summary>The time left: negative after the deadline, and <see cref="TimeSpan.MinValue"/> while the host id is not held.</summary>
    public TimeSpan Margin
    {
        get
        {
            // The deadline is read before the clock: the other order could pair an old time with a newer deadline.
            var at = Volatile.Read(ref expiresAtTicks);
            return at == Closed ? TimeSpan.MinValue : TimeSpan.FromTicks(at) - bootClock.GetElapsedTime(0);
        }
    }

    /// <summary>Whether more than <paramref name="margin"/> is left until the deadline.</summary>
    public bool Holds(TimeSpan margin = default) => Margin > margin;

    /// <param name="issuedAt">Time since boot from <em>before</em> the renewal was issued: observers count from when it landed.</param>
    internal void Renew(TimeSpan issuedAt) => Volatile.Write(ref expiresAtTicks, (issuedAt + expiry).Ticks);

    /// <summary>Forbids further writes, because the host id was released or lost.</summary>
    public void Close() => Volatile.Write(ref expiresAtTicks, Closed);
}
