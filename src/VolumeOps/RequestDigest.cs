using System.Text.Json;
using System.Text.Json.Serialization;

namespace OvirtSpm.VolumeOps;

/// <summary>R24: identifies what a request asks for, so that a reused id is not mistaken for a retry.</summary>
/// <remarks>Digests are stored. Fields with their default value are left out, so that a new field does not change old digests.</remarks>
static class RequestDigest
{
    static readonly JsonSerializerOptions options =
        new(WireJson.Options) { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault };

    public static Guid Of(DiskRequest request) => Hash(request with { Request = null }, request.Disk);

    /// <param name="target">The volume that the request acts on, as a name or a UUID.</param>
    public static Guid Of(IPoolRequest request, string? target) => request switch
    {
        // A command that is repeated with --request draws a new UUID for its volume.
        CreateVolumeRequest asked => Hash(asked with { Request = null, Volume = "" }, null),
        VolumeChange asked => Hash(asked with { Request = null, Volume = "" }, target),
        DeleteVolumeRequest asked => Hash(asked with { Request = null, Volume = "" }, target),
        ExtendVolumeRequest asked => Hash(new ExtendVolumeRequest(asked.SizeBytes, null, null, null), target),
        _ => RequestId.UuidOf($"{request.GetType().Name}\n{target?.Trim()}"),
    };

    static Guid Hash(object request, string? target) =>
        RequestId.UuidOf($"{request.GetType().Name}\n{target?.Trim()}\n{JsonSerializer.Serialize(request, request.GetType(), options)}");
}
