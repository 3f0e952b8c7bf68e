using System.Text.Json.Serialization;

namespace OvirtSpm.Contracts;

/// <summary>Precompiled JSON metadata for the replies of frequent commands. Every other type falls back to reflection.</summary>
/// <remarks>Generated code resets an <c>init</c> property that the JSON omits, so a listed type must not give one a default.</remarks>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(StatusReply))]
[JsonSerializable(typeof(DomainReply))]
[JsonSerializable(typeof(SnapshotsReply))]
[JsonSerializable(typeof(TaskReply))]
[JsonSerializable(typeof(TransferReply))]
[JsonSerializable(typeof(UploadRequest))]
[JsonSerializable(typeof(IReadOnlyList<ExtentReply>))]
[JsonSerializable(typeof(IReadOnlyList<HostReply>))]
[JsonSerializable(typeof(IReadOnlyList<VolumeReply>))]
sealed partial class GeneratedJson : JsonSerializerContext;
