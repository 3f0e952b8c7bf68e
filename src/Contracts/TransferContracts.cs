using System.Text.Json.Serialization;

namespace OvirtSpm.Contracts;

public sealed record MeasureVolumeRequest(string Volume) : IPoolRequest<MeasureReply>;

/// <summary>The space that a disk would need as a volume, in bytes.</summary>
/// <param name="ContentBytes">The size of a qcow2 image with all of the disk's data.</param>
/// <param name="CowBytes">The allocation as a thin volume, with room for the guest's first writes.</param>
/// <param name="CowInternalBytes">The allocation as a read-only layer, which needs no room for writes.</param>
/// <param name="CowMaximumBytes">The size to which the thin volume can grow.</param>
/// <param name="RawBytes">The allocation as a raw volume.</param>
public sealed record MeasureReply(long VirtualSizeBytes, long ContentBytes, long CowBytes, long CowInternalBytes, long CowMaximumBytes, long RawBytes);

/// <param name="Since">The earlier state on which an incremental export is based; null for a full export.</param>
public sealed record ExportReply(string Volume, string File, string Format, string? Since = null);

/// <summary>Starts the upload of a disk.</summary>
/// <param name="SizeBytes">The disk's virtual size. The client must write or zero this entire range; data beyond it is rejected.</param>
/// <param name="Volume">The volume to create. If its virtual size is larger than the upload, the remainder reads as zeros.</param>
public sealed record UploadRequest(long SizeBytes, CreateVolumeRequest Volume);

/// <summary>An upload to or a download from the SPM. It carries the guest-visible data, regardless of the volume's format.</summary>
/// <param name="Transfer">The id of the transfer, which is also its task id.</param>
/// <param name="State">The state of the transfer's task.</param>
/// <param name="Missing">The first ranges of an upload that have not been received.</param>
/// <param name="AcceptsRanges">Requests for the content accept <c>ranges</c>.</param>
/// <param name="Version">Two downloads with the same version have the same content; null if the storage cannot prove that.</param>
public sealed record TransferReply(
    string Transfer, string Kind, string Volume, string State, long SizeBytes, long ReceivedBytes, IReadOnlyList<RangeReply> Missing,
    bool? AcceptsRanges = null, string? Version = null);

public sealed record RangeReply(long Start, long Length);

/// <param name="Zero">The range contains only zeros, and need not be read.</param>
/// <param name="Same">True if the range is unchanged from the download's <c>since</c> state; otherwise null.</param>
public sealed record ExtentReply(long Start, long Length, bool Zero, bool? Same = null);

/// <summary>An upload operation that carries no data: zero a range, or flush.</summary>
[JsonPolymorphic(TypeDiscriminatorPropertyName = "op")]
[JsonDerivedType(typeof(Zero), "zero")]
[JsonDerivedType(typeof(FlushAll), "flush")]
public abstract record UploadChange
{
    public sealed record Zero(long Offset, long Size, bool Flush = false) : UploadChange;

    public sealed record FlushAll : UploadChange;
}
