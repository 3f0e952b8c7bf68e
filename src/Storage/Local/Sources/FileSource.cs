namespace OvirtSpm.Storage.Local.Sources;

/// <summary>A template that is read from a file, or from what an NBD server exports as one. It must stay as it is until all was read.</summary>
/// <param name="shown">Its address, for people.</param>
/// <param name="leave">Takes back what was attached for it; says what went wrong.</param>
sealed class FileSource(ITemplateSource content, IImageFile file, string shown, Func<Task<string?>> leave, Action<string> note) : ITemplateSource
{
    public long SizeBytes => content.SizeBytes;

    public ITemplatePieces? Pieces => content.Pieces is { } pieces ? new StillPieces(pieces, file, shown) : null;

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
        // QEMU's tools end only when nothing that they asked for is open: a server that says nothing would keep them.
        (file as NbdImage)?.Dispose();
        try
        {
            await content.DisposeAsync();
        }
        finally
        {
            file.Dispose();
            if (await leave() is { } why)
            {
                note(why);
            }
        }
    }
}
