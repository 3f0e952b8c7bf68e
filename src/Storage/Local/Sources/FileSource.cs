namespace OvirtSpm.Storage.Local.Sources;

/// <summary>A template in a file or an NBD export. It must not change until it has been read completely.</summary>
/// <param name="shown">The address without passwords, for messages.</param>
/// <param name="detach">Detaches the source; returns an error message, or null on success.</param>
sealed class FileSource(
    ITemplateSource content, IImageFile file, string shown, Func<Task<string?>> detach, Action<string> note) : ITemplateSource
{
    public long SizeBytes => content.SizeBytes;

    public ITemplatePieces? Pieces => content.Pieces is { } pieces ? new UnchangedPieces(pieces, file, shown) : null;

    public async Task FillAsync(string path, IProgress<double> progress, CancellationToken stop)
    {
        await SourceReading.RunAsync(file, shown, async () =>
        {
            await content.FillAsync(path, progress, stop);
            return true;
        }, stop);
        if (file.HasChanged)
        {
            throw Refusal.Conflict($"{shown} was changed by another program while being copied, so the copy was discarded. "
                + "Stop the program that writes it, then try again.");
        }
    }

    public async ValueTask DisposeAsync()
    {
        // Close the connection first: QEMU's tools exit only when no read is pending, so a silent server would block them.
        (file as NbdImage)?.Dispose();
        try
        {
            await content.DisposeAsync();
        }
        finally
        {
            file.Dispose();
            if (await detach() is { } why)
            {
                note(why);
            }
        }
    }
}
