using OvirtSpm.LvmMetadata.Model;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>The outcome of a commit.</summary>
public abstract record CommitOutcome
{
    private CommitOutcome()
    {
    }

    /// <summary>A description for use in messages.</summary>
    public sealed override string ToString() => this switch
    {
        Committed done => $"committed: {done.Group}",
        NotIssued not => $"nothing was written: {not.Reason}",
        Unknown unknown => $"it is unknown whether the write took effect: {unknown.Reason}",
        ForeignWrite foreign => $"another program wrote the metadata: {foreign.Found}",
        _ => throw new InvalidOperationException("a closed set of outcomes"),
    };

    /// <summary>The commit was durable in every used copy before the deadline (R1).</summary>
    public sealed record Committed(VolumeGroup Group) : CommitOutcome;

    /// <summary>No header was written, so nothing was committed. The journal block and unreferenced texts may have been written.</summary>
    /// <param name="IsTooLarge">The reason is that the text does not fit into a ring.</param>
    public sealed record NotIssued(string Reason, bool IsTooLarge = false) : CommitOutcome;

    /// <summary>
    /// A write was issued, and then I/O failed or the term ended, so the commit may or may not take effect. R6: this store writes no more
    /// in this epoch.
    /// </summary>
    public sealed record Unknown(string Reason) : CommitOutcome;

    /// <summary>
    /// Another writer changed the metadata, and this commit did not take effect; see <see cref="MetadataStore.AdoptForeignAsync"/>.
    /// </summary>
    public sealed record ForeignWrite(string Found) : CommitOutcome;
}
