namespace OvirtSpm.Contracts;

/// <summary>A request that can run as a task, because it may take as long as copying a disk.</summary>
interface ITaskRequest : IPoolRequest
{
    /// <summary>The operation's name in the task list.</summary>
    string Kind { get; }

    string Volume { get; }

    /// <summary>R24: the request id, which stays the same on every retry; null if the caller assigns no ids.</summary>
    string? Request { get; }

    /// <summary>The request copies, wipes or merges data, so it runs as a task even if the caller waits for the reply.</summary>
    bool IsLong { get; }

    /// <summary>Why the task cannot be cancelled; null if it can.</summary>
    string? WhyNotCancelled { get; }

    ITaskRequest WithId(string id);
}
