using OvirtSpm.LvmMetadata.Edit;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>The caller's input to a takeover, once it has compared its journal with the text being taken over.</summary>
/// <param name="Journal">The journal for the takeover's commit and all later ones; null for none.</param>
/// <param name="Objection">Why the takeover must not proceed; null if it may.</param>
/// <param name="Reapply">
/// R6b: replays acknowledged changes that the text lacks into the takeover's commit. Returns an error, or null.
/// </param>
public sealed record TakeOverBasis(ICommitJournal? Journal, string? Objection = null, Func<VolumeGroupDraft, string?>? Reapply = null)
{
    /// <summary>R35: the positions of a deposed SPM's texts, which new texts must avoid because that SPM may still be writing.</summary>
    public IReadOnlyList<(long OffsetBytes, long SizeBytes)> Spared { get; init; } = [];
}
