namespace OvirtSpm.VolumeOps.Images;

/// <summary>A disk image outside the pool that a volume is to be filled from: a whole disk, of the format that was declared.</summary>
/// <param name="Name">For people: its path.</param>
/// <param name="File">What was looked at is what is read; its path is not opened again.</param>
sealed record ImageSource(string Name, DiskFormat Format, IImageFile File, long VirtualSizeBytes) : IDisposable
{
    /// <summary>Why the declared format may be a mistake, for people; null when nothing looks like one.</summary>
    public string? Doubt { get; init; }

    /// <exception cref="Refusal">It is not what it was declared to be, or not a whole disk.</exception>
    public static async Task<ImageSource> OpenAsync(string name, DiskFormat format, IImageFile file) => await SourceHeader.ReadAsync(file, format) switch
    {
        SourceCheck.Whole whole => new ImageSource(name, format, file, whole.VirtualSizeBytes) { Doubt = whole.Doubt is { } doubt ? $"{name} {doubt}." : null },
        SourceCheck.Refused refused => throw Refusal.Conflict($"{name} cannot be read as {Word(format)}: {refused.Why}. Nothing was written."),
        _ => throw new InvalidOperationException("a closed set of checks"),
    };

    /// <summary>For a copy: a file that is written meanwhile would be taken half old, half new.</summary>
    /// <exception cref="Refusal">A running guest has it.</exception>
    public static async Task<ImageSource> OpenStillAsync(string name, DiskFormat format, IImageFile file) => file.TryKeepWritersAway()
        ? await OpenAsync(name, format, file)
        : throw Refusal.Conflict(
            $"{name} cannot be imported: a running guest or another QEMU program has it open for writing, so the copy would miss later " +
            "writes. Stop that program first; nothing was written.");

    /// <summary>Asked when all was read, before anybody sees the copy.</summary>
    /// <exception cref="Refusal">It is not what it was.</exception>
    public void RequireUnchanged()
    {
        if (File.HasChanged)
        {
            throw Refusal.Conflict(
                $"{Name} was modified by another program during the import, so the copy was discarded. " +
                "Stop that program, then import it again.");
        }
    }

    public static string Word(DiskFormat format) => format.ToString().ToLowerInvariant();

    public void Dispose() => File.Dispose();
}
