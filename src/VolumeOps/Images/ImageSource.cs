namespace OvirtSpm.VolumeOps.Images;

/// <summary>A self-contained disk image outside the pool, validated against its declared format, from which a volume is imported.</summary>
/// <param name="Name">The image's path, for messages.</param>
/// <param name="File">The open file that was validated. It is never reopened by path, so it cannot be swapped afterwards.</param>
sealed record ImageSource(string Name, DiskFormat Format, IImageFile File, long VirtualSizeBytes) : IDisposable
{
    /// <summary>A warning that the declared format may be wrong; null if there is no sign of that.</summary>
    public string? Doubt { get; init; }

    /// <exception cref="Refusal">The image does not have the declared format, or is not self-contained.</exception>
    public static async Task<ImageSource> OpenAsync(string name, DiskFormat format, IImageFile file) => await SourceHeader.ReadAsync(file, format) switch
    {
        SourceCheck.Whole whole => new ImageSource(name, format, file, whole.VirtualSizeBytes) { Doubt = whole.Doubt is { } doubt ? $"{name} {doubt}." : null },
        SourceCheck.Refused refused => throw Refusal.Conflict($"{name} cannot be read as {Word(format)}: {refused.Why}. Nothing was written."),
        _ => throw new InvalidOperationException("a closed set of checks"),
    };

    /// <summary>Opens an image for copying, and locks out QEMU writers, which would make the copy inconsistent.</summary>
    /// <exception cref="Refusal">A running guest or a QEMU tool has the image open for writing.</exception>
    public static async Task<ImageSource> OpenLockedAsync(string name, DiskFormat format, IImageFile file) => file.TryLockOutWriters()
        ? await OpenAsync(name, format, file)
        : throw Refusal.Conflict(
            $"{name} cannot be imported: a running guest or another QEMU program has it open for writing, so the copy would miss later " +
            "writes. Stop that program first; nothing was written.");

    /// <summary>Must be called after the last read, and before the copy becomes usable.</summary>
    /// <exception cref="Refusal">The file was modified during the import.</exception>
    public void RequireUnchanged()
    {
        if (File.HasChanged)
        {
            throw Refusal.Conflict(
                $"{Name} was modified by another program during the import, so the copy was discarded. " +
                "Stop that program, then import it again.");
        }
    }

    /// <summary>Like <see cref="RequireUnchanged"/>, and also completes the image's checksum, if it has one.</summary>
    public async Task RequireIntactAsync()
    {
        await File.VerifyAsync();
        RequireUnchanged();
    }

    public static string Word(DiskFormat format) => format.ToString().ToLowerInvariant();

    public void Dispose() => File.Dispose();
}
