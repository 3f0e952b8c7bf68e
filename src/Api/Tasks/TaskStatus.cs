namespace OvirtSpm.Api.Tasks;

/// <summary>The immutable state of a task. Each transition returns the next state, and a final state never changes.</summary>
/// <param name="WhyNotCancelled">Why the task cannot be cancelled; null if it can.</param>
sealed record TaskStatus(string Id, string Kind, string Volume, string? WhyNotCancelled)
{
    public string State { get; private init; } = "running";

    public double Progress { get; private init; }

    public Refusal? Error { get; private init; }

    public VolumeReply? Result { get; private init; }

    public DeleteVolumeReply? Deleted { get; private init; }

    public string? Name { get; init; }

    public string? Subject { get; init; }

    public DateTimeOffset? Started { get; init; }

    public string? Purpose { get; init; }

    public DateTimeOffset? Progressed { get; init; }

    public DateTimeOffset? Ended { get; init; }

    public bool HasEnded => State is "done" or "failed" or "cancelled";

    /// <summary>Updates the progress. It never decreases, even if a task copies twice or reports arrive out of order.</summary>
    public TaskStatus At(double share) => HasEnded || double.IsNaN(share) ? this : this with { Progress = Math.Max(Progress, Math.Clamp(share, 0, 1)) };

    /// <exception cref="Refusal">The task cannot be cancelled.</exception>
    public TaskStatus Cancelling() =>
        HasEnded ? this : WhyNotCancelled is null ? this with { State = "cancelling" } : throw Refusal.Conflict(WhyNotCancelled);

    /// <param name="result">The volume, or the reply to a deletion.</param>
    public TaskStatus Done(object result) => HasEnded ? this : this with { State = "done", Progress = 1, Result = result as VolumeReply, Deleted = result as DeleteVolumeReply };

    public TaskStatus Failed(Refusal why) => HasEnded ? this : this with { State = "failed", Error = why };

    /// <summary>A stopped task counts as cancelled only if cancellation was requested; otherwise it has failed.</summary>
    public TaskStatus Stopped() => State == "cancelling"
        ? this with { State = "cancelled" }
        : Failed(Refusal.Unavailable("it was interrupted; its partial work is rolled back. Try again."));

    public TaskReply Reply() => new(
        Id, Kind, Volume, State, Math.Round(Progress, 4), !HasEnded && WhyNotCancelled is null, Error?.Message, Error?.Code.ToString(),
        Result, Deleted, Reason: Error?.Reason)
    {
        Name = Name, Purpose = Purpose, Started = Started, Progressed = HasEnded ? null : Progressed ?? Started, Ended = Ended,
        Subject = Subject,
    };
}
