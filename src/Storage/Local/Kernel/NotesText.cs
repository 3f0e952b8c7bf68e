using System.Text.Json;
using System.Text.Json.Serialization;

namespace OvirtSpm.Storage.Local.Kernel;

/// <summary>Notes as JSON files that people can read, too.</summary>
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

    /// <summary>Its owner alone reads it: an address may have a password.</summary>
    public static void Write<T>(string path, T notes) => FileReplacement.Write(path, Bytes(notes), OwnersOnly, replace: true);

    /// <exception cref="IOException">It is not there, or cannot be believed.</exception>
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

    /// <summary>The volumes whose notes lie in a folder; what cannot be read is left out.</summary>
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
