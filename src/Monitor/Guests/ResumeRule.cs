namespace OvirtSpm.Monitor.Guests;

/// <summary>Whether a guest that QEMU has paused may be resumed.</summary>
public abstract record ResumeDecision
{
    private ResumeDecision() { }

    public sealed record Continue : ResumeDecision;

    /// <summary>The guest is already running.</summary>
    public sealed record Runs : ResumeDecision;

    /// <param name="Reason">Why the guest stays paused; shown to the user.</param>
    public sealed record Leave(string Reason) : ResumeDecision;
}

/// <summary>
/// Resumes only a guest that QEMU itself has paused, and only once every full disk has space (R31) and every failed disk has recovered.
/// </summary>
public static class ResumeRule
{
    /// <param name="hasSpace">Whether the volume under a device's node has space again; null if it is not in this pool.</param>
    /// <param name="storage">Whether failed requests to a device's node may be retried; null if its volume is not in this pool.</param>
    public static ResumeDecision Decide(
        string runStatus, IReadOnlyList<DeviceFault> faults, Func<string, bool?> hasSpace, Func<string, StorageHealth?> storage,
        ResumeBehavior behavior = ResumeBehavior.AutoResume)
    {
        // "running" may be stale: QEMU sends BLOCK_IO_ERROR before it stops the vCPUs.
        if (runStatus is not ("io-error" or "running"))
            return new ResumeDecision.Leave(
                $"its disks are ready, but the guest is '{runStatus}' for another reason; it resumes when that state clears");
        // The nodes of two domains would wait for each other forever. If the other device still fails, it alone causes the next pause.
        bool IsOwn(DeviceFault fault) => fault.Kind is FaultKind.NoSpace
            ? hasSpace(fault.NodeName) is not null
            : storage(fault.NodeName) is not null;
        bool IsHeld(DeviceFault fault) => fault.Kind is FaultKind.Failed && behavior is ResumeBehavior.LeavePaused;
        foreach (var fault in faults.Any(IsOwn) ? faults.Where(fault => IsOwn(fault) || IsHeld(fault)) : faults)
        {
            var reason = fault.Kind is FaultKind.NoSpace ? AfterFull(fault, hasSpace) : AfterError(fault, storage);
            if (reason is not null)
                return new ResumeDecision.Leave(reason);
        }
        return runStatus == "running" && faults.Count == 0 ? new ResumeDecision.Runs() : new ResumeDecision.Continue();
    }

    private static string? AfterError(DeviceFault device, Func<string, StorageHealth?> storage) => storage(device.NodeName) switch
    {
        null => $"device {device.Name} stopped with an I/O error and is not served by this pool; repair its storage, then resume the guest",
        StorageHealth.Broken broken when device.Kind is FaultKind.Unknown =>
            $"device {device.Name} ran out of space or stopped with an I/O error: {broken.Reason}",
        StorageHealth.Broken broken => $"device {device.Name} stopped with an I/O error: {broken.Reason}",
        _ => null,
    };

    private static string? AfterFull(DeviceFault device, Func<string, bool?> hasSpace) => hasSpace(device.NodeName) switch
    {
        null => $"device {device.Name} is out of space and not served by this pool; free up space for it, then resume the guest",
        false => $"device {device.Name} is still waiting for space",
        true => null,
    };
}
