using System.Security.Cryptography;
using OvirtSpm.Coordination;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Hashes a file while it is read in roughly ascending order. The parts that the reader skips are read here.</summary>
sealed class HashedFile(IImageFile file, string sha256, Refusal mismatch) : IImageFile
{
    readonly IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    readonly SemaphoreSlim gate = new(1);
    readonly byte[] skipped = new byte[1 << 20];
    long hashedBytes;

    public long SizeBytes => file.SizeBytes;

    public bool HasChanged => file.HasChanged;

    public async ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
    {
        using var turn = await gate.EnterAsync();
        while (hashedBytes < offsetBytes)
        {
            var part = skipped.AsMemory(0, (int)Math.Min(skipped.Length, offsetBytes - hashedBytes));
            await file.ReadAsync(hashedBytes, part);
            Append(part.Span);
        }
        await file.ReadAsync(offsetBytes, buffer);
        Append(buffer.Span[(int)Math.Min(buffer.Length, hashedBytes - offsetBytes)..]);
    }

    public async Task VerifyAsync()
    {
        await ReadAsync(SizeBytes, Memory<byte>.Empty);
        if (Convert.ToHexStringLower(hash.GetCurrentHash()) != sha256)
        {
            throw mismatch;
        }
    }

    public void Dispose()
    {
        hash.Dispose();
        file.Dispose();
    }

    void Append(ReadOnlySpan<byte> bytes)
    {
        hash.AppendData(bytes);
        hashedBytes += bytes.Length;
    }
}
