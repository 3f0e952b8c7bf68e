using OvirtSpm.Formats.Journal;

namespace OvirtSpm.Coordination;

/// <summary>Reads the stored journal for display. It takes no lease and does not depend on the SPM.</summary>
static class JournalView
{
    const int ShownAnswers = 16;

    public static async Task<JournalReply> ReadAsync(IControlArea controlArea, VolumeGroup? text)
    {
        var reading = await controlArea.Journal.ReadAsync(text);
        var (log, state) = (reading.Log, reading.State());
        var answers = state.Kept.Where(answer => answer.Request.Host != RequestId.NoteHost).ToList();
        return new JournalReply(
            log?.Header.Epoch ?? 0, log?.Header.Sequence ?? 0, log?.End.OffsetBytes ?? 0, log?.Blocks.Length ?? 0, log?.Header.PredecessorEnd?.ToString(),
            log?.Blocks.LastOrDefault(block => block.Commit is not null) is { Commit: { } commit } last
                ? new JournalCommitReply(log.Header.Epoch, commit.Seqno, last != log.Unsettled || reading.LastHappened) : null,
            [.. state.Open.Select(o => new JournalOperationReply(o.Operation, Kind(o.Kind), $"{o.Volume}", o.FromBytes, o.ToBytes, o.Request?.ToString()))],
            answers.Count,
            [.. answers.TakeLast(ShownAnswers).Select(a => new JournalAnswerReply(
                $"{a.Request}", Kind(a.Kind), $"{a.Volume}", a.Outcome == OperationOutcome.Done ? "done" : "undone"))],
            [.. reading.Damage.Select(damage => damage.ToString())]);
    }

    static string Kind(OperationKind kind) => kind switch
    {
        OperationKind.Create => "create",
        OperationKind.Remove => "remove",
        OperationKind.RemoveWiped => "remove, wiped",
        OperationKind.Extend => "extend",
        OperationKind.ExtendRaw => "extend raw",
        OperationKind.Merge => "merge",
        OperationKind.Resize => "resize",
        _ => throw new InvalidOperationException("a closed set of kinds"),
    };
}
