namespace OvirtSpm.Storage.Block.Activation.Mapped.Tail;

/// <summary>Decides at each round of the <see cref="TailPoller"/> whether the volume needs a step.</summary>
internal sealed partial class TailedVolume
{
    /// <summary>Starts a step on another thread if there is anything to do. Never blocks or throws: all volumes share one loop.</summary>
    public void Poll()
    {
        if (_stepping.IsCompleted && !_closed && NeedsStep())
        {
            _stepping = StepAsync();
        }
    }

    /// <summary>Runs without the lock. If a concurrent change misleads it, the step is merely superfluous, or one poll late.</summary>
    private bool NeedsStep()
    {
        if (_clock.GetElapsedTime(_heldAgain) >= HoldAgainAfter)
        {
            return true;
        }
        try
        {
            return !_stack.IsReadOnly && (!_waiting.IsNone || _straySince is not null || !_stack.IsShaped || !_stack.Waiting.IsNone);
        }
        catch (Exception failed)
        {
            // The step reports the failure, if it persists.
            Defects.Note(failed, "polling held writes");
            return true;
        }
    }

    private async Task StepAsync()
    {
        try
        {
            await LockedAsync(Step);
        }
        catch (Exception failed)
        {
            Defects.Note(failed, "polling held writes");
            // Survive any exception, because the next step is what releases the held requests.
            WarnOnce(failed.Message);
        }
    }
}
