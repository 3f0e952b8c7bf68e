namespace OvirtSpm.LvmMetadata;

/// <summary>
/// Port: decides whether this host may still change the metadata. It is checked before every write and after the last flush.
/// </summary>
public interface IWriteGuard
{
    /// <summary>The version of the lease under which this host writes; stamped into every commit.</summary>
    ulong Epoch { get; }

    /// <summary>Checks the deadline against the clock. It must not rely on a timer or a cancellation token, which may fire late.</summary>
    bool MayWrite();

    /// <summary>
    /// Checks the guard and issues the write in one step, so that every admitted write has been submitted by the time the guard closes.
    /// </summary>
    /// <returns>The issued write; null if it is not permitted.</returns>
    ValueTask? Issue(Func<ValueTask> write) => MayWrite() ? write() : null;

    /// <summary>
    /// R25, R34: confirms from the disk that this host is still SPM. Called immediately before a commit's first header, in parallel with
    /// the last header check.
    /// </summary>
    /// <returns>Why the header must not be written; null when it may.</returns>
    ValueTask<string?> ConfirmAsync() => default;

    /// <summary>R34: checks that this writer has not been deposed. Called before each further header and after the last.</summary>
    /// <inheritdoc cref="ConfirmAsync"/>
    ValueTask<string?> ConfirmTermAsync() => default;
}
