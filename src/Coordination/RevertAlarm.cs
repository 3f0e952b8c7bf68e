namespace OvirtSpm.Coordination;

/// <summary>R57: records that a domain's storage has gone back in time. It is never reset, and any thread may raise it.</summary>
/// <param name="stopWrites">Makes every further write of this process to the domain fail.</param>
sealed class RevertAlarm(Action stopWrites)
{
    readonly TaskCompletionSource<string> raised = new();

    /// <summary>Completes with the evidence, after the writes have been stopped.</summary>
    public Task<string> Raised => raised.Task;

    public bool IsRaised => raised.Task.IsCompleted;

    /// <summary>The failure of a write that comes after the alarm.</summary>
    public static IOException StoppedWrite(string path) =>
        new($"{path} is not written, because its storage has been reverted. 'spm health' shows the way on.");

    /// <param name="evidence">What the storage has lost, as a clause for a message.</param>
    public void Raise(string evidence)
    {
        stopWrites();
        raised.TrySetResult(evidence);
    }
}
