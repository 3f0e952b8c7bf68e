namespace OvirtSpm.Node.Mesh;

/// <summary>Gives this host a new key without anybody refusing it meanwhile: the others read of both keys first.</summary>
/// <param name="patience">In which every host has read what stands on the LUN.</param>
sealed class KeyChange(NodeKey key, TimeSpan patience, TimeProvider clock)
{
    TaskCompletionSource? asked;
    long? toldAt;

    /// <returns>Ends when the new key is shown.</returns>
    public Task AskAsync() => (asked ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    /// <summary>One look, from the loop that writes this host's record.</summary>
    /// <param name="isTold">What this host says of its keys stands on the LUN.</param>
    /// <returns>True when it has to say something new.</returns>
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
