using System.Text.Json.Serialization;

namespace OvirtSpm.Workflows.Backups;

/// <summary>An import looks at the manifest beside its file. It runs as native code, so this JSON is generated.</summary>
/// <inheritdoc cref="GeneratedJson" path="/remarks"/>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(BackupManifest))]
sealed partial class ManifestJson : JsonSerializerContext
{
    public static ManifestJson Stored => field ??= new(new(GeneratedJson.Format(Default)));
}
