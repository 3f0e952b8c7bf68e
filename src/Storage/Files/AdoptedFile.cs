using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Storage.Files;

/// <summary>
/// An existing file that becomes a volume without being copied. It is hard-linked into the domain, so a crash always leaves at least one of
/// its names.
/// </summary>
/// <remarks>The file is locked (F2) from before its validation until the volume exists. Its old name is removed last.</remarks>
sealed class AdoptedFile : IAsyncDisposable
{
    readonly FileTerm term;
    readonly string outside;
    readonly IOpenFile file;
    string path;
    bool isRaw;

    AdoptedFile(FileTerm term, string outside, string path, IOpenFile file) => (this.term, this.outside, this.path, this.file) = (term, outside, path, file);

    /// <summary>The virtual size.</summary>
    public long DiskBytes { get; private set; }

    /// <exception cref="Refusal">The file does not have the declared format, or cannot be adopted. Nothing was changed.</exception>
    public static async Task<AdoptedFile> TakeAsync(FileTerm term, CreateVolumeRequest request)
    {
        if (request is not { Parent: null, Source: null, Preallocate: false })
        {
            throw Refusal.Invalid("an adopted file becomes a volume as is: it cannot have a parent, be a copy, or have space allocated.");
        }
        var (outside, path) = (request.Adopt!, term.Draft());
        await term.Share.AdoptAsync(outside, path);
        AdoptedFile? taken = null;
        try
        {
            taken = new AdoptedFile(term, outside, path, term.Share.OpenFile(path, readOnly: false, term.Domain.SectorSize, 0));
            await taken.CheckAsync(FormatOf(request), request.VirtualSizeBytes);
            return taken;
        }
        catch
        {
            taken?.file.Dispose();
            await term.Share.RemoveAsync(path);
            throw;
        }
    }

    /// <summary>Removes the file's old name, if that still refers to the volume.</summary>
    public static Task ForgetAsync(FileTerm term, string outside, Guid volume) =>
        term.Volumes.File(volume) is { } taken ? term.Share.ForgetAsync(outside, taken.Path) : Task.CompletedTask;

    /// <exception cref="Refusal">The existing volume is not the result of this request.</exception>
    public static async Task RequireRepetitionAsync(FileTerm term, CreateVolumeRequest request, Guid volume)
    {
        var existing = term.Volumes.Find(volume)!;
        if (existing.Slot?.Format == FormatOf(request) && (request.Alias is null || request.Alias == existing.Alias))
        {
            await ForgetAsync(term, request.Adopt!, volume);
            try
            {
                await using var another = await TakeAsync(term, request);
            }
            catch (Refusal gone) when (gone.Code == RefusalCode.NotFound)
            {
                return;
            }
        }
        throw Refusal.Conflict($"cannot adopt {request.Adopt}: volume {volume} already exists. Choose another uuid.");
    }

    /// <summary>Moves the file into the new volume's directory.</summary>
    public async Task MoveAsync(string to)
    {
        await term.Share.MoveAsync(path, to);
        path = to;
        await term.Share.OwnAsync(to);
        // A qcow2 file keeps its length. The call also sets the file's mode.
        await term.Share.ResizeAsync(to, isRaw ? DiskBytes : (await term.Share.StatAsync(to))!.SizeBytes);
    }

    public async ValueTask DisposeAsync()
    {
        file.Dispose();
        await term.Share.RemoveAsync(path);
    }

    static VolumeFormat FormatOf(CreateVolumeRequest request) => request.Format == "cow" ? VolumeFormat.Cow : VolumeFormat.Raw;

    async Task CheckAsync(VolumeFormat format, long wantedBytes)
    {
        if (!file.TryLock())
        {
            throw Refusal.Conflict($"cannot adopt {outside}: a program has it open. Stop that program.");
        }
        isRaw = format == VolumeFormat.Raw;
        var size = (await term.Share.StatAsync(path))!.SizeBytes;
        if (size == 0)
        {
            throw Refusal.Conflict($"cannot adopt {outside}: it is empty.");
        }
        var image = new VolumeImage(new SegmentTable([new VolumeSegment(file.Data, 0, file.Data.SizeBytes)], 0, 0));
        DiskBytes = await SourceHeader.ReadAsync(image, isRaw ? DiskFormat.Raw : DiskFormat.Qcow2) switch
        {
            SourceCheck.Whole { Doubt: not null } => throw Refusal.Conflict(
                $"cannot adopt {outside} as raw: it starts with the header of another image format, or is shorter than its partition "
                    + "table. If it is such an image, specify --format. If it is a complete raw disk, copy it with 'spm volume import'."),
            SourceCheck.Whole whole when !isRaw && whole.VirtualSizeBytes % CowSizes.CapacityGranularityBytes != 0 => throw Refusal.Conflict(
                $"cannot adopt {outside}: its virtual size of {whole.VirtualSizeBytes} bytes is not a multiple of "
                    + $"{CowSizes.CapacityGranularityBytes}. Enlarge it with 'qemu-img resize', or import it."),
            SourceCheck.Whole whole => CowSizes.RoundCapacity(isRaw ? size : whole.VirtualSizeBytes),
            SourceCheck.Refused refused => throw Refusal.Conflict($"cannot adopt {outside} as {(isRaw ? "raw" : "qcow2")}: {refused.Why}."),
            _ => throw new InvalidOperationException("a closed set of checks"),
        };
        if (DiskBytes < wantedBytes)
        {
            throw Refusal.Conflict($"cannot adopt {outside}: its virtual size is {SizeText.Format(DiskBytes)}, "
                + $"but {SizeText.Format(wantedBytes)} was requested. Omit the size, and resize the volume afterwards.");
        }
        if (!isRaw)
        {
            await CheckRefcountsAsync(image);
        }
    }

    /// <summary>QEMU allocates by the reference counts, so a count that is too low makes it overwrite data.</summary>
    async Task CheckRefcountsAsync(VolumeImage image)
    {
        string? problem;
        try
        {
            // QEMU rebuilds the counts of a dirty image when it opens it for writing, and a live merge into one is refused.
            problem = await Qcow2Check.RunAsync(image) is { Corruptions: > 0, Dirty: false } ? "its reference counts are wrong" : null;
        }
        catch (Qcow2Refused refused)
        {
            problem = refused.Fault == Qcow2Fault.TooMuchMetadata ? null : refused.Message;
        }
        if (problem is not null)
        {
            throw Refusal.Conflict($"cannot adopt {outside}: {problem}, so a write could destroy its data. "
                + $"Copy it with 'spm volume import', or repair it with {Advice.RepairImage(outside)}.");
        }
    }
}
