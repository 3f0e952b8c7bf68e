using System.Text.Encodings.Web;
using System.Text.Json;

namespace OvirtSpm.EndToEnd.Released.Transcripts;

/// <summary>What one shell line returned. A recording has one of these in each line, as JSON.</summary>
sealed record Answer(string Line, int ExitCode, string Output, string Error)
{
    static readonly JsonSerializerOptions Options =
        new(JsonSerializerDefaults.Web) { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static Answer Parse(string json) => JsonSerializer.Deserialize<Answer>(json, Options)!;

    public string ToJson() => JsonSerializer.Serialize(this, Options);
}
