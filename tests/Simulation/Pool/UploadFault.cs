namespace OvirtSpm.Simulation.Pool;

/// <summary>What happens to an upload that a host writes in place of the SPM.</summary>
internal enum UploadFault
{
    /// <summary>A write is slow, and the upload completes.</summary>
    None,

    /// <summary>A write hangs, and the upload is cancelled.</summary>
    Cancelled,

    /// <summary>A write hangs, the SPM is killed, and a successor finds the open operation.</summary>
    SpmKilled,

    /// <summary>The writer's node is killed with a write in the kernel, and is restarted.</summary>
    WriterKilled,

    /// <summary>The writer's machine is reset during a write.</summary>
    WriterReset,

    /// <summary>The writer's map entry hangs, and lands after the upload has been cancelled and rolled back.</summary>
    EntryLate,
}
