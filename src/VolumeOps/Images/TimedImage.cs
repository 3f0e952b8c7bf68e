namespace OvirtSpm.VolumeOps.Images;

/// <summary>Fails all reads after a time limit, so that a scan of the image stops once its caller has given up waiting.</summary>
sealed class TimedImage(IImageFile image, TimeSpan limit, TimeProvider clock) : IImageFile
{
    readonly long began = clock.GetTimestamp();

    public long SizeBytes => image.SizeBytes;

    public ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer) =>
        clock.GetElapsedTime(began) < limit ? image.ReadAsync(offsetBytes, buffer) : throw new TimeoutException(
            $"the read timed out after {limit.TotalSeconds:0.#} s");

    public void Dispose() => image.Dispose();
}
