using System.Security.Cryptography;
using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.SpmNode.Processes;

namespace OvirtSpm.SpmNode.Backups;

/// <summary>What <c>NAME.json</c> says of the <c>NAME.qcow2</c> beside it. It is written last: without it there is no backup.</summary>
/// <param name="Id">Of this backup.</param>
/// <param name="Base">Id of the backup over which it is laid; null for a full one.</param>
/// <param name="Image">The same for all backups of one disk.</param>
/// <param name="Sha256">Of the qcow2 file.</param>
sealed record BackupManifest(int Version, string Id, string Checkpoint, string? Base, string? Since, string Image, string? Alias, long SizeBytes, DateTimeOffset Taken, string Sha256)
{
    public const int Current = 1;

    const int LongestBytes = 64 << 10;

    public static string PathOf(string image) => Path.ChangeExtension(image, ".json");

    public static async Task<string> HashAsync(string path, CancellationToken stop)
    {
        await using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read, 1 << 20);
        return Convert.ToHexStringLower(await SHA256.HashDataAsync(file, stop));
    }

    /// <exception cref="Refusal">It is none.</exception>
    public static BackupManifest Read(string path)
    {
        try
        {
            return new FileInfo(path).Length <= LongestBytes
                && JsonSerializer.Deserialize<BackupManifest>(File.ReadAllText(path), WireJson.Options) is { Version: Current, Id: not null, Image: not null, Sha256: not null } read
                ? read : throw Refusal.Damaged($"{path} does not describe a backup of this version.");
        }
        catch (JsonException damaged)
        {
            throw Refusal.Damaged($"{path} does not describe a backup: {damaged.Message}");
        }
    }

    public void Write(string path) => FileReplacement.Write(path, JsonSerializer.SerializeToUtf8Bytes(this, WireJson.Options), FileReplacement.Readable, replace: false);
}
