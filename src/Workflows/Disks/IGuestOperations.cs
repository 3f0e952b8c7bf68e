namespace OvirtSpm.Workflows.Disks;

/// <summary>The operations on whole guests, which <see cref="DiskService"/> runs as its tasks.</summary>
interface IGuestOperations
{
    /// <summary>H37: sends the request to the guest's own host.</summary>
    /// <returns>Null if this host is to run it.</returns>
    Task<TaskReply?> TryForwardAsync(WorkflowContext context, GuestRequest request);

    /// <returns>Null for the migration of a guest that is not registered.</returns>
    /// <exception cref="Refusal">The request is invalid, or the guest is unknown.</exception>
    Task<GuestRecordReply?> CheckAsync(WorkflowContext context, GuestRequest request);

    /// <param name="task">The id that the operation's task would have here.</param>
    /// <returns>The task that already does the same on some host; null if there is none.</returns>
    /// <exception cref="Refusal">H35: another operation has the guest.</exception>
    Task<TaskReply?> FindEqualAsync(WorkflowContext context, GuestRecordReply guest, GuestRequest request, string task);

    /// <returns>For a snapshot: the new top of the first disk.</returns>
    Task<VolumeReply?> RunAsync(WorkflowContext context, GuestRequest request, string task);

    /// <summary>Evacuates a host, or returns its guests.</summary>
    Task MoveAllAsync(WorkflowContext context, HostGuestsRequest request);
}
