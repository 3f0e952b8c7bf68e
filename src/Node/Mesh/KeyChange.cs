namespace OvirtSpm.Node.Mesh;

/// <summary>Rotates this host's key without an outage: both keys are published before the new one is used.</summary>
/// <param name="patience">The time within which every host rereads the member records.</param>
sealed class KeyChange(NodeKey key, TimeSpan patience, TimeProvider clock)
{
    TaskCompletionSource? asked;
    long? toldAt;

    /// <returns>A task that completes when the new key is in use.</returns>
    public Task AskAsync() => (asked ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    /// <summary>Advances the rotation. Called from the loop that writes this host's member record.</summary>
    /// <param name="isTold">The member record on the LUN lists this host's current keys.</param>
    /// <returns>True if the record must be rewritten.</returns>
    public bool Step(bool isTold)
    {
        if (asked is null)
        {
            return false;
        }
        if (key.NextHash.Length == 0)
        {
            toldAt = null;
            key.Prepare();
            return true;
        }
        toldAt ??= isTold ? clock.GetTimestamp() : null;
        if (toldAt is not { } at || clock.GetElapsedTime(at) < patience)
        {
            return false;
        }
        key.Switch();
        asked.SetResult();
        asked = null;
        return true;
    }
}
