using System.Text.Json.Serialization;

namespace OvirtSpm.Guests.Runs;

/// <summary>The files that libvirt's hook reads and writes. It runs as native code, so their JSON is generated.</summary>
/// <inheritdoc cref="GeneratedJson" path="/remarks"/>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(HostRun))]
[JsonSerializable(typeof(RunEnd))]
sealed partial class RunJson : JsonSerializerContext
{
    public static RunJson Stored => field ??= new(new(GeneratedJson.Format(Default, GeneratedJson.Words<RunPhase>())));
}
