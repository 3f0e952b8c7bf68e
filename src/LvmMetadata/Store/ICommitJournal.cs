using OvirtSpm.LvmMetadata.Model;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>Port: supplies a journal block for each commit, which is written first and made durable by the flush of the texts.</summary>
/// <remarks>The block must be durable before a header points to its text. A separate flush would add a third to the commit time.</remarks>
public interface ICommitJournal
{
    /// <param name="next">What is about to be committed.</param>
    /// <param name="textBytes">The size of the text, including the closing NUL.</param>
    /// <param name="places">The text's offset in each metadata area.</param>
    /// <returns>The block to write before the texts; null if the records do not fit in one block.</returns>
    CommitNoteWrite? Note(VolumeGroup next, int textBytes, uint checksum, IReadOnlyList<long> places);

    /// <summary>Reports the outcome of a commit. It follows every <see cref="Note"/>, and may also be called without one.</summary>
    /// <param name="tookEffect">False if the commit failed or its outcome is unknown.</param>
    void Ended(bool tookEffect);
}

/// <param name="Bytes">The block, which must remain valid until the commit has finished.</param>
public readonly record struct CommitNoteWrite(IPvArea Pv, long OffsetBytes, ReadOnlyMemory<byte> Bytes);
