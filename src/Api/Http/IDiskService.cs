namespace OvirtSpm.Api.Http;

/// <summary>Operations on whole disks. Their steps are requests to the SPM or a guest's node, made with the caller's role.</summary>
interface IDiskService
{
    /// <summary>The tasks with several steps that this node runs or has recently run.</summary>
    IReadOnlyList<TaskReply> Tasks { get; }

    Task<IReadOnlyList<DiskInfoReply>> ListAsync(Caller caller);

    Task<DiskInfoReply> GetAsync(Caller caller, string disk);

    /// <summary>The guests of this host whose definitions name the disk.</summary>
    Task<IReadOnlyList<DefinedGuestReply>> DefinitionsAsync(string disk);

    /// <summary>G7: call this before a change of the disk's content or size.</summary>
    /// <exception cref="Refusal">A guest is saved with the disk.</exception>
    Task RefuseSavedAsync(string disk);

    /// <param name="waits">Return only when the task has finished, and throw if it has failed.</param>
    Task<TaskReply> RunAsync(Caller caller, DiskRequest request, bool waits);

    /// <summary>Returns any task of the domain, wherever it runs.</summary>
    Task<TaskReply> TaskAsync(Caller caller, string task, TimeSpan wait);

    Task<TaskReply> CancelAsync(Caller caller, string task);
}
