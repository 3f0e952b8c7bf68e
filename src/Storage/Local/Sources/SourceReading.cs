namespace OvirtSpm.Storage.Local.Sources;

/// <summary>Work that reads a template where it lies. Cancelled, it does not wait for a server that says nothing; failed, it says why.</summary>
static class SourceReading
{
    /// <param name="shown">The address for people.</param>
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
        // QEMU's tools know of it only that it failed.
        catch (Exception failed) when (failed is Refusal or IOException && far?.Failure is not null)
        {
            throw EndedEarly(shown, far.Failure);
        }
    }

    public static Refusal EndedEarly(string shown, string why) =>
        Refusal.Unavailable(
            $"{shown} could not be read completely, so the copy was discarded: {why.TrimEnd('.')}. Try again when it is readable.");
}
