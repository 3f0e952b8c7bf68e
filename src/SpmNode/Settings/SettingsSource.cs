using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Json;

namespace OvirtSpm.SpmNode.Settings;

/// <summary>A JSON file in which a key may stand twice with the same value, as after a script has added what is there already.</summary>
sealed class SettingsSource : JsonConfigurationSource
{
    public override IConfigurationProvider Build(IConfigurationBuilder builder)
    {
        ResolveFileProvider();
        EnsureDefaults(builder);
        return new Provider(this);
    }

    sealed class Provider(SettingsSource source) : JsonConfigurationProvider(source)
    {
        public override void Load(Stream stream)
        {
            using var reader = new StreamReader(stream);
            var text = reader.ReadToEnd();
            using var file = JsonDocument.Parse(text, new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true });
            if (file.RootElement.ValueKind == JsonValueKind.Object)
            {
                var entries = file.RootElement.EnumerateObject().DistinctBy(entry => (entry.Name, entry.Value.GetRawText()));
                text = $"{{{string.Join(',', entries)}}}";
            }
            base.Load(new MemoryStream(Encoding.UTF8.GetBytes(text)));
        }
    }
}
