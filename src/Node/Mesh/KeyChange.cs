namespace OvirtSpm.Node.Mesh;

/// <summary>Rotates this host's key without an outage: both keys are published before the new one is used.</summary>
/// <param name="propagation">The time within which every host rereads the member records.</param>
sealed class KeyChange(NodeKey key, TimeSpan propagation, TimeProvider clock)
{
    TaskCompletionSource? asked;
    long? publishedAt;

    /// <returns>A task that completes when the new key is in use.</returns>
    public Task RequestAsync() => (asked ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    /// <summary>Advances the rotation. Called from the loop that writes this host's member record.</summary>
    /// <param name="isPublished">The member record on the LUN lists this host's current keys.</param>
    /// <returns>True if the record must be rewritten.</returns>
    public bool Step(bool isPublished)
    {
        if (asked is null)
        {
            return false;
        }
        if (key.NextHash.Length == 0)
        {
            publishedAt = null;
            key.Prepare();
            return true;
        }
        publishedAt ??= isPublished ? clock.GetTimestamp() : null;
        if (publishedAt is not { } at || clock.GetElapsedTime(at) < propagation)
        {
            return false;
        }
        key.Switch();
        asked.SetResult();
        asked = null;
        return true;
    }
}
