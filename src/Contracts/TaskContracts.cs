namespace OvirtSpm.Contracts;

/// <summary>The state of a long-running operation.</summary>
/// <param name="Task">The id of the request that started the task. Repeating that request does not execute it twice.</param>
/// <param name="State">
/// <c>running</c> or <c>cancelling</c>, then one of the final states <c>done</c>, <c>failed</c> and <c>cancelled</c>.
/// </param>
/// <param name="Progress">The completed fraction, 0 to 1. It never decreases.</param>
/// <param name="Error">Why the task failed, and what to do about it.</param>
/// <param name="Code">The error code of a failed task, as in an error response.</param>
/// <param name="Result">The resulting volume of a completed task; null if the task is known only from the journal.</param>
/// <param name="Deleted">The result of a completed deletion.</param>
/// <param name="Guest">Details of a task on a running guest.</param>
/// <param name="Reason">The machine-readable cause of a failure, as in an error response.</param>
public sealed record TaskReply(
    string Task, string Kind, string Volume, string State, double Progress, bool CanCancel, string? Error = null, string? Code = null, VolumeReply? Result = null,
    DeleteVolumeReply? Deleted = null, GuestProgress? Guest = null, string? Reason = null)
{
    /// <summary>Set for a clone, compaction, move or drain that a node runs as a sequence of other tasks.</summary>
    public DiskTaskDetails? Details { get; init; }

    /// <summary>The name of the volume that the task creates. The volume itself gets it only at the end.</summary>
    public string? Name { get; init; }

    /// <summary>The name that the task's disk or snapshot had at its start. The volume may get another name later.</summary>
    public string? Subject { get; init; }

    /// <summary>When the task started, by its node's clock. Null if that is not known.</summary>
    public DateTimeOffset? Started { get; init; }

    /// <summary>When a running task last made progress, by its node's clock.</summary>
    public DateTimeOffset? Progressed { get; init; }

    /// <summary><c>backup</c> or <c>restore</c>, for a download or an upload that is part of one.</summary>
    public string? Purpose { get; init; }

    /// <summary>When the task ended, by its node's clock.</summary>
    public DateTimeOffset? Ended { get; init; }

    public bool HasEnded => State is "done" or "failed" or "cancelled";
}
