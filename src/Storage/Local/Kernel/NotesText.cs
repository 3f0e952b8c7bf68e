using System.Text.Json;
using System.Text.Json.Serialization;

namespace OvirtSpm.Storage.Local.Kernel;

/// <summary>Stores volume and domain metadata as human-readable JSON files.</summary>
static class NotesText
{
    const UnixFileMode OwnersOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    static readonly JsonSerializerOptions options = new(JsonSerializerDefaults.Web)
    {
        WriteIndented = true, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.CamelCase) },
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    public static byte[] Bytes<T>(T notes) => JsonSerializer.SerializeToUtf8Bytes(notes, options);

    /// <summary>Writes a file that only its owner can read, because a template's URL may contain a password.</summary>
    public static void Write<T>(string path, T notes) => FileReplacement.Write(path, Bytes(notes), OwnersOnly, replace: true);

    /// <exception cref="IOException">The file is missing or invalid.</exception>
    public static T Read<T>(string path)
    {
        try
        {
            return JsonSerializer.Deserialize<T>(File.ReadAllBytes(path), options) ?? throw new IOException($"{path} is empty.");
        }
        catch (Exception bad) when (bad is JsonException or UnauthorizedAccessException or NotSupportedException)
        {
            throw new IOException($"{path} cannot be read: {bad.Message}", bad);
        }
    }

    /// <summary>Reads the volume metadata files in a directory, skipping unreadable ones.</summary>
    public static IEnumerable<VolumeNotes> ReadAll(string folder)
    {
        if (!Directory.Exists(folder))
        {
            yield break;
        }
        foreach (var file in Directory.EnumerateFiles(folder, "*.json"))
        {
            VolumeNotes notes;
            try
            {
                notes = Read<VolumeNotes>(file);
            }
            catch (IOException)
            {
                continue;
            }
            yield return notes;
        }
    }
}
