namespace OvirtSpm.Monitor.Watermark;

/// <summary>Port: has the SPM extend a volume, and makes the new space usable on this host.</summary>
public interface IExtendRequests
{
    /// <summary>Requests a size of at least <paramref name="absoluteBytes"/>. The size is absolute, so the request is idempotent.</summary>
    /// <returns>
    /// <see cref="ExtendAnswer.Extended"/> only once this host can write to the new space. The implementation enforces R12: it checks epoch
    /// and seqno, and that the live table is a prefix of the new one.
    /// </returns>
    ValueTask<ExtendAnswer> AskAsync(VolumeKey volume, long absoluteBytes, CancellationToken stop);

    /// <returns>Null when the volume is not active on this host.</returns>
    ValueTask<VolumeSizes?> SizesAsync(VolumeKey volume, CancellationToken stop);

    /// <summary>Whether the file system or thin pool under volumes that grow by themselves is full. False for any other storage.</summary>
    ValueTask<bool> IsStorageFullAsync(CancellationToken stop) => new(false);

    /// <summary>R15: whether this host has just given up writes that waited for space. Without a reserve, they fail with EIO.</summary>
    bool HasJustDroppedWrites(VolumeKey volume) => false;
}

public abstract record ExtendAnswer
{
    private ExtendAnswer() { }

    /// <param name="AllocatedBytes">The size that is usable on this host.</param>
    public sealed record Extended(long AllocatedBytes) : ExtendAnswer;

    /// <param name="Reason">Shown to the user: what failed, why, and what to do. The watch retries with backoff.</param>
    public sealed record Refused(string Reason) : ExtendAnswer;
}
