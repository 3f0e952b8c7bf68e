using System.Formats.Tar;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Store;

/// <summary>The backup that holds one disk of a guest.</summary>
/// <param name="Id">The id in that backup's manifest.</param>
/// <param name="File">Its file's name.</param>
sealed record ArchivedDisk(string Target, string Image, string Id, string Checkpoint, string File);

/// <summary>A guest in a backup: a tar file with <c>domain.xml</c>, <c>nvram</c>, <c>tpm/</c> and <c>manifest.json</c>.</summary>
/// <param name="Definition">The guest's <see cref="PortableXml"/>.</param>
sealed record GuestArchive(DomainXml Definition, FirmwareState Firmware)
{
    const string Xml = "domain.xml", Index = "manifest.json";
    const int Version = 1;

    public IReadOnlyList<ArchivedDisk> Disks { get; init; } = [];

    /// <summary>Null in the archives of 1.5.0 and before.</summary>
    public ArchivedSettings? Settings { get; init; }

    /// <summary>H13: set unless the firmware state belongs to the disks. The text continues "the backup".</summary>
    public string? FirmwareFault { get; init; }

    public string? FirmwareWarning => FirmwareFault is null ? null : $"the backup of guest '{Definition.Name}' {FirmwareFault}";

    /// <exception cref="Refusal">The archive is damaged.</exception>
    public static GuestArchive Read(Stream tar, string name)
    {
        try
        {
            var files = FilesOf(tar);
            if (!files.Remove(Index, out var json) || !files.TryGetValue(Xml, out var xml)
                || JsonSerializer.Deserialize<Manifest>(json, WireJson.Options) is not { Version: Version, Disks: { } disks } manifest
                || !disks.All(disk => disk is { Target: not null, Image: not null, Id: not null, Checkpoint: not null, File: not null }))
            {
                throw new InvalidDataException("it has no definition, or no manifest of this version.");
            }
            if (disks.CountBy(disk => disk.Target).Any(target => target.Value > 1))
            {
                throw new InvalidDataException("it lists a disk twice.");
            }
            if (manifest.Settings?.IsValid() == false)
            {
                throw new InvalidDataException("its settings are not valid.");
            }
            if (manifest.Sha256?.ToHashSet().SetEquals(ChecksumsOf(files, disks)) != true)
            {
                throw new InvalidDataException("checksum mismatch.");
            }
            var definition = DomainXml.Parse(Encoding.UTF8.GetString(xml));
            return new(definition, new FirmwareState(files))
            {
                Disks = disks, FirmwareFault = manifest.FirmwareFault, Settings = manifest.Settings,
            };
        }
        catch (Exception wrong) when (wrong is InvalidDataException or EndOfStreamException or JsonException or FormatException
            or OverflowException or ArgumentException or NotSupportedException or InvalidOperationException or Refusal)
        {
            throw Refusal.Damaged($"{name} is not a valid guest archive: {wrong.Message}");
        }
    }

    public static GuestArchive Read(byte[]? tar) => Read(new MemoryStream(tar ?? []), "the transferred data");

    public byte[] Format()
    {
        var files = new Dictionary<string, byte[]>(Firmware.Files) { [Xml] = Encoding.UTF8.GetBytes($"{Definition.Root}\n") };
        var manifest = new Manifest(Version, Disks, ChecksumsOf(files, Disks), FirmwareFault, Settings);
        files[Index] = JsonSerializer.SerializeToUtf8Bytes(manifest, WireJson.Options);
        using var tar = new MemoryStream();
        using (var writer = new TarWriter(tar))
        {
            foreach (var (name, content) in files)
            {
                writer.WriteEntry(
                    new UstarTarEntry(TarEntryType.RegularFile, name) { DataStream = new MemoryStream(content), Mode = PrivateFile.Mode });
            }
        }
        return tar.ToArray();
    }

    static Dictionary<string, string> ChecksumsOf(Dictionary<string, byte[]> files, IEnumerable<ArchivedDisk> disks) => files
        .Append(new("disks", Encoding.UTF8.GetBytes(
            string.Concat(disks.Select(disk => $"{disk.Target} {disk.Image} {disk.Id} {disk.Checkpoint} {disk.File}\n")))))
        .ToDictionary(file => file.Key, file => Convert.ToHexStringLower(SHA256.HashData(file.Value)));

    static Dictionary<string, byte[]> FilesOf(Stream tar)
    {
        Dictionary<string, byte[]> files = [];
        using var reader = new TarReader(tar, leaveOpen: true);
        while (reader.GetNextEntry() is { } entry)
        {
            var name = entry.Name.StartsWith("./", StringComparison.Ordinal) ? entry.Name[2..] : entry.Name;
            if (entry.DataStream is { } content && (name is Xml or Index || FirmwareState.Names.Contains(name)))
            {
                content.ReadExactly(files[name] = entry.Length <= Math.Min(tar.Length, FirmwareState.LargestFileBytes)
                    ? new byte[entry.Length] : throw new InvalidDataException($"{name} is truncated or too large."));
            }
        }
        return files;
    }

    sealed record Manifest(
        int Version, IReadOnlyList<ArchivedDisk>? Disks, Dictionary<string, string>? Sha256, string? FirmwareFault,
        ArchivedSettings? Settings);
}
