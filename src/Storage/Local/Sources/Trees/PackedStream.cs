using OvirtSpm.Qemu;

namespace OvirtSpm.Storage.Local.Sources.Trees;

/// <summary>Reads an archive file sequentially, without decompressing it, and reports progress.</summary>
/// <param name="shown">The address without passwords, for messages.</param>
sealed class PackedStream(IImageFile file, string shown, IProgress<double> progress) : ForwardStream
{
    long at;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var piece = buffer[..(int)Math.Min(buffer.Length, file.SizeBytes - at)];
        if (!piece.IsEmpty)
        {
            try
            {
                await file.ReadAsync(at, piece);
            }
            catch (IOException failed)
            {
                throw SourceReading.EndedEarly(shown, failed.Message);
            }
            at += piece.Length;
            progress.Report((double)at / file.SizeBytes);
        }
        return piece.Length;
    }
}
