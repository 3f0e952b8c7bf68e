namespace OvirtSpm.Api.Http;

/// <summary>Starts, queries and cancels the SPM's long-running tasks.</summary>
/// <exception cref="Refusal">The request was rejected or has failed.</exception>
interface ITaskService
{
    TaskReply Begin(ITaskRequest request);

    /// <summary>Waits for a task, and returns the reply to the request that started it.</summary>
    Task<TReply> EndOfAsync<TReply>(TaskReply begun);

    /// <summary>Lists the running and the recently finished tasks.</summary>
    IReadOnlyList<TaskReply> List();

    /// <summary>Returns a task of this SPM, or the outcome of a former SPM's task from the journal.</summary>
    /// <param name="wait">How long to wait for the task to finish before returning its state.</param>
    Task<TaskReply> GetAsync(string task, TimeSpan wait);

    /// <summary>Records the job that a transfer is part of.</summary>
    void SetPurpose(string task, string purpose);

    /// <summary>Requests the cancellation of a task. A finished task is not affected.</summary>
    TaskReply Cancel(string task);
}
