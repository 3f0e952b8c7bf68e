namespace OvirtSpm.Api.Http;

/// <summary>The tasks on the running guests of one node.</summary>
interface IGuestTasks
{
    /// <summary>Starts a task, or returns the one that is already doing the same work.</summary>
    Task<TaskReply> BeginAsync(GuestWork asked);

    IReadOnlyList<TaskReply> List();

    /// <param name="wait">How long to wait for the task to finish before returning its state.</param>
    Task<TaskReply> GetAsync(string task, TimeSpan wait);

    TaskReply Cancel(string task);

    /// <inheritdoc cref="AdvanceRequest"/>
    Task<TaskReply> AdvanceAsync(string task, int stage);

    /// <summary>Completes a backup after the client has read all of it.</summary>
    TaskReply Finish(string task);

    /// <exception cref="Refusal">The task is not a backup that can be read now.</exception>
    BackupSocket SocketOf(string task);

    /// <summary>Activates a disk for a guest that is about to migrate to this host.</summary>
    Task<ActivateVolumeReply> PrepareMigrationAsync(string reference);

    Task<PeerReply> AnswerAsync(PeerStep step);
}
