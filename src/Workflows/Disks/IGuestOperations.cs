namespace OvirtSpm.Workflows.Disks;

/// <summary>The operations on whole guests, which <see cref="DiskService"/> runs as its tasks.</summary>
interface IGuestOperations
{
    /// <returns>The guest's name.</returns>
    /// <exception cref="Refusal">The request is invalid, or the guest is unknown.</exception>
    Task<string> CheckAsync(WorkflowContext context, GuestRequest request);

    /// <returns>For a snapshot: the new top of the first disk.</returns>
    Task<VolumeReply?> RunAsync(WorkflowContext context, GuestRequest request);
}
