using System.Collections.Immutable;

namespace OvirtSpm.LvmMetadata.Edit;

/// <summary>
/// In a group with a system ID, lvm2 replaces the WRITE status with the WRITE_LOCKED flag, so that tools that predate system IDs see the
/// group as read-only.
/// </summary>
internal static class WriteLock
{
    public const string Locked = "WRITE_LOCKED";
    private const string Write = "WRITE";

    /// <returns>The converted lists; the same lists if they need no conversion or are read-only.</returns>
    public static (ImmutableArray<string> Status, ImmutableArray<string> Flags) Of(ImmutableArray<string> status, ImmutableArray<string> flags, bool locked)
    {
        if (locked)
        {
            // lvm2 writes this flag first.
            return status.Contains(Write) ? (status.Remove(Write), flags.Contains(Locked) ? flags : flags.Insert(0, Locked)) : (status, flags);
        }
        // lvm2's order is RESIZEABLE, READ, WRITE.
        return flags.Contains(Locked)
            ? (status.Contains(Write) ? status : status.Insert(status.IndexOf("READ") + 1, Write), flags.Remove(Locked))
            : (status, flags);
    }
}
