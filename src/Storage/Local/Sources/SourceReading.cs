namespace OvirtSpm.Storage.Local.Sources;

/// <summary>
/// Runs a read of a template's source. Cancellation interrupts a silent NBD server, and a failure reports the server's error.
/// </summary>
static class SourceReading
{
    /// <param name="shown">The address without passwords, for messages.</param>
    public static async Task<T> RunAsync<T>(IImageFile file, string shown, Func<Task<T>> act, CancellationToken stop)
    {
        var far = file as NbdImage;
        using var cut = stop.Register(() => far?.Dispose());
        try
        {
            return await act();
        }
        catch (Exception) when (stop.IsCancellationRequested)
        {
            throw new OperationCanceledException(stop);
        }
        // Report the original error; QEMU's tools see only a failed read.
        catch (Exception failed) when (failed is Refusal or IOException && far?.Failure is not null)
        {
            throw EndedEarly(shown, far.Failure);
        }
    }

    public static Refusal EndedEarly(string shown, string why) =>
        Refusal.Unavailable(
            $"{shown} could not be read completely, so the copy was discarded: {why.TrimEnd('.')}. Try again when it is readable.");
}
