namespace OvirtSpm.VolumeOps;

/// <summary>R24: reports the journal's record of a request as a task, even if a former SPM handled it.</summary>
static class TaskRecall
{
    const string Recovery = "it was interrupted, and the SPM will complete it or roll it back. 'spm journal show' shows what that waits "
        + "for. If it is a former SPM's host that has failed, see 'spm host fence' and 'spm host confirm-dead'.";

    /// <param name="describe">Describes a volume's current state; null if it has been deleted.</param>
    /// <returns>Null if the journal has no record of the request.</returns>
    public static TaskReply? Find(IRequestLog journal, RequestId id, Func<Guid, VolumeReply?> describe) => journal.Find(id) switch
    {
        { Answer: { } answer } => Of(id, answer, describe(answer.Volume)),
        { IsOpen: true } => new($"{id}", "", "", "running", 0, CanCancel: false) { Details = new([]) { Waits = Recovery } },
        _ => null,
    };

    static TaskReply Of(RequestId id, JournalRecord.Answered answer, VolumeReply? there)
    {
        var reply = new TaskReply($"{id}", answer.Kind.ToString().ToLowerInvariant(), $"{answer.Volume}", "done", 1, CanCancel: false);
        return answer.Outcome == OperationOutcome.Done ? reply with { Result = there }
            : reply with { State = "failed", Progress = 0, Error =
                "its SPM stopped while it was running, and it was fully rolled back. " +
                "Try again with a new id.", Code = nameof(RefusalCode.Conflict), Reason = FailoverReasons.RolledBack };
    }
}
