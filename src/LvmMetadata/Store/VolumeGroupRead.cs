using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.LvmMetadata.OnDisk;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>The result of reading the metadata.</summary>
/// <param name="Group">The newest text by (epoch, seqno), or null: then <paramref name="Problem"/> says why.</param>
/// <param name="Copies">Every metadata area of every label, in order of devices and areas.</param>
/// <param name="Problem">A description of all problems found; null if there are none.</param>
/// <param name="RingTexts">Texts found in the rings of damaged copies if no group could be read. They are never adopted.</param>
public sealed record VolumeGroupRead(
    VolumeGroup? Group, IReadOnlyList<CopyReport> Copies, string? Problem, IReadOnlyList<RingText> RingTexts)
{
    /// <summary>The label of each device, in order; null for a device without a valid label.</summary>
    public IReadOnlyList<PvLabel?> Labels { get; init; } = [];

    /// <summary>Why the group must not be written although it can be read: devices missing or too small; or null.</summary>
    public string? WriteProblem { get; init; }

    /// <summary>The number of copies that are neither ignored nor damaged.</summary>
    public int UsedCopies => Copies.Count(copy => copy.State is CopyState.Current or CopyState.Stale or CopyState.Empty);

    /// <summary>A copy that is older than another; null if there is none.</summary>
    public CopyReport? StaleCopy => Copies.FirstOrDefault(copy => copy.State is CopyState.Stale);

    /// <summary>R56: uses a later read to decide whether this read's text has reached every copy.</summary>
    /// <remarks>
    /// Under a busy SPM, the copies may disagree in every read. However, it starts a commit only after the previous one has reached every
    /// copy, so a higher seqno in the same epoch proves that this text did.
    /// </remarks>
    /// <returns>This read without its stale copies if only that proof is available; otherwise the later read.</returns>
    public VolumeGroupRead SettledBy(VolumeGroupRead later)
    {
        var isProven = Group is { } known && later.Group is { } now && known.Epoch == now.Epoch && known.Seqno < now.Seqno;
        if (later.StaleCopy is null || !isProven)
        {
            return later;
        }
        var isDamaged = Labels.Contains(null) || Copies.Any(copy => copy.State is CopyState.BadHeader or CopyState.BadText);
        return this with
        {
            Copies = [.. Copies.Select(copy => copy.State is CopyState.Stale ? copy with { State = new CopyState.Current() } : copy)],
            Problem = isDamaged ? Problem : WriteProblem,
        };
    }
}
