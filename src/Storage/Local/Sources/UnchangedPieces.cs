namespace OvirtSpm.Storage.Local.Sources;

/// <summary>Random access to a template file. Reads fail once the file has changed since it was opened.</summary>
/// <param name="shown">The address without passwords, for messages.</param>
sealed class UnchangedPieces(ITemplatePieces pieces, IImageFile file, string shown) : ITemplatePieces
{
    public long SizeBytes => pieces.SizeBytes;

    public string? Edition => file.Edition ?? $"{SizeBytes} bytes";

    public async Task ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken stop)
    {
        await SourceReading.RunAsync(file, shown, async () =>
        {
            await pieces.ReadAsync(offsetBytes, buffer, stop);
            return true;
        }, stop);
        if (file.HasChanged)
        {
            throw Refusal.Conflict($"{shown} was changed by another program after volumes began reading from it. "
                + "Fetch it again under a new name, and create the volumes from that.");
        }
    }

    public Task<IReadOnlyList<DiskRun>> RunsAsync(CancellationToken stop) => pieces.RunsAsync(stop);
}
