using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Workflows.Backups;

/// <summary>
/// The file <c>NAME.json</c> that describes <c>NAME.qcow2</c>. It is written last, so a backup is complete only if it exists.
/// </summary>
/// <param name="Id">This backup's id.</param>
/// <param name="Base">The id of the backup that this increment is based on; null for a full backup.</param>
/// <param name="Image">The disk's image UUID, which is the same for all of its backups.</param>
/// <param name="Sha256">The checksum of the qcow2 file.</param>
sealed record BackupManifest(int Version, string Id, string Checkpoint, string? Base, string? Since, string Image, string? Alias, long SizeBytes, DateTimeOffset Taken, string Sha256)
{
    public const int Current = 1;

    const int LongestBytes = 64 << 10;

    /// <summary>The sequence number among the disk's automatic backups in this directory; null for a manual backup.</summary>
    public long? Number { get; init; }

    /// <summary>The host that took an automatic backup.</summary>
    public string? Host { get; init; }

    /// <summary>The length of the qcow2 file; null from earlier releases.</summary>
    public long? FileBytes { get; init; }

    /// <summary>The ids of the disk's newest backups in the directory when this one was taken; null from earlier releases.</summary>
    public IReadOnlyList<string>? After { get; init; }

    /// <summary>Identifies the disk within its image, across renames. Earlier releases use the alias.</summary>
    public string? Series { get; init; }

    /// <summary>R52: the disk's id, which differs from its image for a branch; null from earlier releases.</summary>
    public string? Disk { get; init; }

    /// <summary><see cref="Disk"/>, or the image UUID in its absence.</summary>
    [JsonIgnore]
    public string DiskId => Disk ?? Image;

    /// <summary>The disk's top volume; null from earlier releases.</summary>
    public string? Volume { get; init; }

    /// <summary>The format of the disk's top volume, <c>cow</c> or <c>raw</c>, which the guest's definition depends on.</summary>
    public string? Format { get; init; }

    /// <summary>The source was a snapshot or other former content, which must not stand for the disk.</summary>
    public bool? Snapshot { get; init; }

    public bool? Flat { get; init; }

    /// <summary>The UUID of the disk's storage domain.</summary>
    public string? Domain { get; init; }

    /// <summary>The version of a stopped disk's content, as in <see cref="TransferReply.Version"/>.</summary>
    public string? ContentVersion { get; init; }

    /// <summary>Whether the running guest's file systems were frozen; null for a stopped disk, and from earlier releases.</summary>
    public bool? Quiesced { get; init; }

    public string? WhyNotQuiesced { get; init; }

    /// <summary>Whether the volume belongs to the disk that was backed up. Without both ids, the image has to do.</summary>
    public bool IsOf(VolumeReply volume) => Disk is not null && volume.Disk is not null ? volume.Disk == Disk : volume.Image == Image;

    /// <summary>False for a backup of a snapshot, and for one without a disk id, which may be of a branch.</summary>
    public bool IsCertainlyOf(VolumeReply volume) => Snapshot != true && Disk is not null && volume.Disk == Disk;

    public static string PathOf(string image) => Path.ChangeExtension(image, ".json");

    public static async Task<string> HashAsync(string path, CancellationToken stop)
    {
        await using var file = PlainFile.OpenRead(path);
        var hash = await SHA256.HashDataAsync(new BufferedStream(file, 1 << 20), stop);
        BulkFile.Evict(file.SafeFileHandle);
        return Convert.ToHexStringLower(hash);
    }

    /// <summary>Whether a manifest next to the file marks it as an increment, and matches its checksum.</summary>
    public static async Task<bool> IsIncrementAsync(string path, IImageArea file, CancellationToken stop)
    {
        try
        {
            return PlainFile.Exists(PathOf(path)) && Read(PathOf(path)) is { Base: not null } manifest
                && await manifest.DescribesAsync(file, stop);
        }
        catch (Refusal)
        {
            // The JSON file is not one of our manifests.
            return false;
        }
    }

    /// <summary>
    /// Whether the file matches the checksum, and a full backup is a whole disk. A backing file name that a user has added to an
    /// increment, to inspect it, is ignored.
    /// </summary>
    public async Task<bool> DescribesAsync(IImageArea file, CancellationToken stop)
    {
        Qcow2Extensions extensions;
        try
        {
            extensions = (await Qcow2Image.OpenAsync(file)).Extensions;
        }
        catch (Qcow2Refused)
        {
            return false;
        }
        if (Base is null && extensions.NeedsBase)
        {
            return false;
        }
        var buffer = new byte[1 << 20];
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        for (var at = 0L; at < file.SizeBytes; at += buffer.Length)
        {
            stop.ThrowIfCancellationRequested();
            var piece = buffer.AsMemory(0, (int)Math.Min(buffer.Length, file.SizeBytes - at));
            await file.ReadAsync(at, piece);
            if (at == 0 && Base is not null)
            {
                Qcow2Writer.RestoreHeader(buffer.AsSpan(0, Qcow2Writer.ClusterBytes), extensions.IsIncrement);
            }
            hash.AppendData(piece.Span);
        }
        return Convert.ToHexStringLower(hash.GetHashAndReset()) == Sha256;
    }

    /// <summary>The files of a backup folder that match a pattern, without the <c>._NAME</c> that macOS puts beside each.</summary>
    public static IEnumerable<string> FilesIn(string folder, string pattern) =>
        Directory.GetFiles(folder, pattern).Where(file => !Path.GetFileName(file).StartsWith("._", StringComparison.Ordinal));

    /// <exception cref="Refusal">The file is not a valid manifest.</exception>
    public static BackupManifest Read(string path)
    {
        try
        {
            using var file = PlainFile.OpenRead(path);
            var text = new byte[Math.Min(file.Length, LongestBytes + 1)];
            file.ReadExactly(text);
            return text.Length <= LongestBytes
                && JsonSerializer.Deserialize(new MemoryStream(text), ManifestJson.Stored.BackupManifest)
                    is { Version: Current, Id: not null, Checkpoint: not null, Image: not null, Sha256: not null } read
                && Guid.TryParse(read.Image, out var image) && Guid.TryParse(read.DiskId, out var disk)
                && (read.Base is not null || read.Since is null)
                ? read with { Image = $"{image}", Disk = read.Disk is null ? null : $"{disk}" }
                : throw Refusal.Damaged($"{path} is not a backup manifest of this version.");
        }
        catch (JsonException damaged)
        {
            throw Refusal.Damaged($"{path} is not a valid backup manifest: {damaged.Message}");
        }
    }

    public void Write(string path) =>
        FileReplacement.Write(path, JsonSerializer.SerializeToUtf8Bytes(this, WireJson.Options), PrivateFile.Mode, replace: false);
}
