using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Formats.Foreign;

/// <summary>
/// Checks that a file is a self-contained disk in the declared format, before QEMU opens it and follows references to other files.
/// </summary>
public static class SourceHeader
{
    /// <summary>The message for refusing an incremental image that is given as a whole disk.</summary>
    public const string IncrementAlone =
        "it is an incremental image, which holds only the changes. 'spm volume restore' takes a full backup with its increments. " +
        "For an export, rebase it onto its base with 'qemu-img rebase -u', and flatten both with 'qemu-img convert'";

    /// <exception cref="IOException">The file cannot be read.</exception>
    public static async ValueTask<SourceCheck> ReadAsync(IImageArea area, DiskFormat format)
    {
        var check = await ReadDeclaredAsync(area, format);
        return check is SourceCheck.Refused && await FileKind.OfAsync(area) is { } kind && kind.Format != format
            ? new SourceCheck.Refused($"it looks like {kind.Name}. If it is one, {kind.Advice}")
            : check;
    }

    /// <summary>
    /// Returns why a file declared as raw looks like another format or is truncated, or null. For callers that refuse such a file instead
    /// of warning.
    /// </summary>
    public static async ValueTask<string?> WhyNotRawAsync(IImageArea area, DiskFormat format) => format != DiskFormat.Raw ? null
        : await FileKind.OfAsync(area) is { } kind ? $"it looks like {kind.Name}. If it is one, {kind.Advice}"
        : await PartitionTable.EndAsync(area) > area.SizeBytes ? "it is shorter than its partition table requires. Get the file again"
        : null;

    public static async ValueTask<bool> IsPartitionedAsync(IImageArea area) => await PartitionTable.EndAsync(area) > 0;

    static async ValueTask<SourceCheck> ReadDeclaredAsync(IImageArea area, DiskFormat format) => format switch
    {
        DiskFormat.Raw => await ReadRawAsync(area),
        DiskFormat.Qcow2 => await ReadQcow2Async(area),
        DiskFormat.Vpc => await VhdFooter.ReadAsync(area),
        DiskFormat.Vmdk => await VmdkHeader.ReadAsync(area),
        _ => throw new InvalidOperationException("a closed set of formats"),
    };

    /// <summary>Accepts any non-empty file as raw, with a warning if it looks like another format or is truncated.</summary>
    static async ValueTask<SourceCheck> ReadRawAsync(IImageArea area) => area.SizeBytes == 0
        ? new SourceCheck.Refused("it is empty")
        : new SourceCheck.Whole(area.SizeBytes) { Doubt = await DoubtAsync(area) };

    static async ValueTask<string?> DoubtAsync(IImageArea area)
    {
        if (await FileKind.OfAsync(area) is { } kind)
        {
            return $"looks like {kind.Name}; treated as raw, as requested. If it is one, {kind.Advice}";
        }
        var end = await PartitionTable.EndAsync(area);
        return end > area.SizeBytes
            ? $"has {area.SizeBytes} bytes, but its partition table requires {end}; used as is. " +
              "If it is truncated, copy or download it again"
            : null;
    }

    static async ValueTask<SourceCheck> ReadQcow2Async(IImageArea area)
    {
        try
        {
            var image = await Qcow2Image.OpenAsync(area);
            image.CheckLayout();
            SourceCheck? refused = image switch
            {
                { Extensions.BackingFile: { } below } => new SourceCheck.Refused(
                    $"it is only part of a disk: the rest is in its backing file '{below}', which is not opened. " +
                    "Flatten it first (run 'qemu-img convert' where its files are)"),
                { Extensions.IsIncrement: true } => new SourceCheck.Refused(IncrementAlone),
                { Header.HasDataFile: true } => new SourceCheck.Refused(
                    $"its data is in an external file{(image.Extensions.DataFile is { } data ? $", '{data}'" : "")}, which is not " +
                    "opened. Convert it first, where its files are"),
                { Header.Encryption: not Qcow2Encryption.None } => new SourceCheck.Refused("it is encrypted. Decrypt it first ('qemu-img convert' with its key)"),
                { Header.IsCorrupt: true } => new SourceCheck.Refused("its header marks it as corrupt. Check it with 'qemu-img check'"),
                { Header.VirtualSizeBytes: 0 } => new SourceCheck.Refused("its virtual size is zero"),
                _ => null,
            };
            if (refused is not null)
            {
                return refused;
            }
            await Qcow2Whole.CheckAsync(image, area);
            return new SourceCheck.Whole(image.Header.VirtualSizeBytes);
        }
        catch (Qcow2Refused refused)
        {
            return new SourceCheck.Refused(refused.Fault == Qcow2Fault.Truncated
                ? $"it is truncated: {refused.Message}. Copy or download it again" : refused.Message);
        }
    }
}

/// <summary>The result of checking a source file's header.</summary>
public abstract record SourceCheck
{
    /// <summary>The file is a whole disk of the declared format.</summary>
    public sealed record Whole(long VirtualSizeBytes) : SourceCheck
    {
        /// <summary>A warning, with advice, if the file was accepted but may not be what the user intended.</summary>
        public string? Doubt { get; init; }
    }

    /// <param name="Why">The reason, as a clause such as "it is empty", and the remedy if there is one.</param>
    public sealed record Refused(string Why) : SourceCheck;
}
