using System.Text.Json;
using System.Text.Json.Serialization;

namespace OvirtSpm.Storage.Local.Sources.Cache;

/// <summary>
/// The parameters of a template cache process. They are passed in a file, because the URL may contain a password and any user can read a
/// command line.
/// </summary>
/// <param name="Cache">The path of the cache file.</param>
/// <param name="Socket">The NBD socket on which the template is served.</param>
sealed record CacheOrder(Guid Template, TemplateOrigin From, string Cache, string Socket)
{
    static readonly JsonSerializerOptions options = new(JsonSerializerDefaults.Web)
    {
        WriteIndented = true, UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow, RespectRequiredConstructorParameters = true, RespectNullableAnnotations = true,
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    public void Write(string path) =>
        FileReplacement.Write(path, JsonSerializer.SerializeToUtf8Bytes(this, options), UnixFileMode.UserRead | UnixFileMode.UserWrite, replace: true);

    /// <exception cref="Refusal">The file is missing or invalid.</exception>
    public static CacheOrder Read(string path)
    {
        try
        {
            return JsonSerializer.Deserialize<CacheOrder>(File.ReadAllBytes(path), options) ?? throw new JsonException("it is empty");
        }
        catch (Exception bad) when (bad is JsonException or IOException or UnauthorizedAccessException)
        {
            throw Refusal.Invalid($"{path} does not specify which template to serve: "
                + $"{bad.Message} 'spm volume activate' writes this file and starts this command itself.");
        }
    }
}
