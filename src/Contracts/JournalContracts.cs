namespace OvirtSpm.Contracts;

public sealed record JournalRequest : IPoolRequest<JournalReply>
{
    bool IPoolRequest.OnlyReads => true;
}

/// <summary>A summary of the operation journal.</summary>
/// <param name="Epoch">The epoch of the current log; 0 if there is none yet.</param>
/// <param name="EndBytes">The offset of the next block within the segment.</param>
/// <param name="LastCommit">The last commit that the log records.</param>
/// <param name="Open">Operations that have started but not finished.</param>
/// <param name="KeptAnswers">The number of replies that are stored so that a repeated request is not executed again.</param>
public sealed record JournalReply(
    ulong Epoch, ulong Segment, int EndBytes, int Blocks, string? PredecessorEnd, JournalCommitReply? LastCommit,
    IReadOnlyList<JournalOperationReply> Open, int KeptAnswers, IReadOnlyList<JournalAnswerReply> LastAnswers, IReadOnlyList<string> Damage);

/// <param name="TookEffect">Whether the commit took effect, according to the metadata.</param>
public sealed record JournalCommitReply(ulong Epoch, uint Seqno, bool TookEffect);

public sealed record JournalOperationReply(ulong Operation, string Kind, string Volume, long FromBytes, long ToBytes, string? Request);

public sealed record JournalAnswerReply(string Request, string Kind, string Volume, string Outcome);
