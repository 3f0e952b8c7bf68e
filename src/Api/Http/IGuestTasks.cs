namespace OvirtSpm.Api.Http;

/// <summary>Work on the running guests of one node.</summary>
interface IGuestTasks
{
    /// <summary>Or joins the task that does the same already.</summary>
    Task<TaskReply> BeginAsync(GuestWork asked);

    IReadOnlyList<TaskReply> List();

    /// <param name="wait">How long to wait for its end before answering.</param>
    Task<TaskReply> GetAsync(string task, TimeSpan wait);

    TaskReply Cancel(string task);

    /// <summary>Of a backup that was read to its end.</summary>
    TaskReply Finish(string task);

    /// <summary>Activates a disk for a guest that is about to come from another host.</summary>
    Task<ActivateVolumeReply> PrepareMigrationAsync(string reference);

    Task<PeerReply> AnswerAsync(PeerStep step);
}
