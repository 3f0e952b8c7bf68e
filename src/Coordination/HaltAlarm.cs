namespace OvirtSpm.Coordination;

/// <summary>Ends this process's writes to a domain: its storage has gone back in time (R57), or the host has withdrawn (R65).</summary>
/// <remarks>It is never reset, and any thread may raise it.</remarks>
/// <param name="stopWrites">Makes every further write of this process to the domain fail.</param>
sealed class HaltAlarm(Action stopWrites)
{
    const string Withdrawal = "this host has withdrawn from it";

    readonly TaskCompletionSource<string> raised = new();

    /// <summary>Completes with the evidence, after the writes have been stopped.</summary>
    public Task<string> Raised => raised.Task;

    public bool IsRaised => raised.Task.IsCompleted;

    public bool IsWithdrawal => IsRaised && raised.Task.Result == Withdrawal;

    /// <summary>What has happened to the domain, to follow its path in a sentence.</summary>
    public string Cause => IsWithdrawal ? "was lost, and this host has withdrawn from it" : "has gone back in time";

    /// <summary>The failure of a write that comes after the alarm.</summary>
    public static IOException StoppedWrite(string path) =>
        new($"{path} is not written, because its storage has been reverted or lost. 'spm health' shows the way on.");

    /// <param name="evidence">What the storage has lost, as a clause for a message.</param>
    public void Raise(string evidence)
    {
        stopWrites();
        raised.TrySetResult(evidence);
    }

    public void Withdraw() => Raise(Withdrawal);
}
