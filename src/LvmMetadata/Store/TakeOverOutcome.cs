using OvirtSpm.LvmMetadata.Model;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>The outcome of a takeover, or of the adoption of a foreign write.</summary>
public abstract record TakeOverOutcome
{
    private TakeOverOutcome()
    {
    }

    /// <summary>A description for use in messages.</summary>
    public sealed override string ToString() => this switch
    {
        TakenOver taken => $"taken over: {taken.Group}",
        EpochNotAbove not => $"epoch {not.EpochOnDisk} is on disk: another host is or was SPM",
        ForeignRefused refused => refused.Reason,
        NotIssued not => $"nothing was written: {not.Reason}",
        Unknown unknown => $"it is unknown whether the write took effect: {unknown.Reason}",
        _ => throw new InvalidOperationException("a closed set of outcomes"),
    };

    /// <summary>The commit is durable in every used copy.</summary>
    /// <param name="Group">The committed group.</param>
    /// <param name="RolledForward">Descriptions of the stale or damaged copies that were repaired.</param>
    /// <param name="Restored">R6: the cause was a stale write rather than a foreign one, and the text was restored from memory.</param>
    public sealed record TakenOver(VolumeGroup Group, IReadOnlyList<string> RolledForward, bool Restored = false) : TakeOverOutcome;

    /// <summary>
    /// R22: the metadata has an epoch at least as high as this one. A takeover must first raise the lease version above it.
    /// </summary>
    public sealed record EpochNotAbove(ulong EpochOnDisk) : TakeOverOutcome;

    /// <summary>R22: the foreign text is unusable or lacks acknowledged extents. An operator must decide how to repair it.</summary>
    public sealed record ForeignRefused(string Reason) : TakeOverOutcome;

    /// <summary>No header was written, for example because the metadata is invalid or read-only.</summary>
    public sealed record NotIssued(string Reason) : TakeOverOutcome;

    /// <summary>A write was issued but not confirmed, so the takeover may or may not take effect.</summary>
    public sealed record Unknown(string Reason) : TakeOverOutcome;
}
