namespace OvirtSpm.DataPath.Nbd;

/// <summary>The payload bytes that all connections of a node may have in flight together, beyond each one's own share.</summary>
/// <remarks>
/// Nothing waits for the budget itself, because writes that are held, or whose device hangs, may keep it for long. A connection that is
/// denied waits for one of its own requests, and one without a payload in flight is never denied.
/// </remarks>
public sealed class NbdBudget(long bytesMax = 256L << 20)
{
    readonly Lock guard = new();
    long takenBytes;

    /// <summary>QEMU's 16 requests fit into this share if they are small, so they take no lock that connections have in common.</summary>
    public long ShareBytes { get; init; } = 1L << 20;

    /// <summary>Accounts for a change of one connection's bytes in flight.</summary>
    /// <returns>False if the budget has no room for an increase. A decrease always succeeds.</returns>
    internal bool TryChange(long fromBytes, long toBytes)
    {
        var moreBytes = Math.Max(toBytes, ShareBytes) - Math.Max(fromBytes, ShareBytes);
        if (moreBytes == 0)
        {
            return true;
        }

        lock (guard)
        {
            if (moreBytes > 0 && fromBytes > 0 && takenBytes + moreBytes > bytesMax)
            {
                return false;
            }

            takenBytes += moreBytes;
            return true;
        }
    }
}
