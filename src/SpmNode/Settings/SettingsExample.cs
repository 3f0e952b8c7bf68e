using System.ComponentModel;
using System.Reflection;
using System.Text;
using System.Text.Json;

namespace OvirtSpm.SpmNode.Settings;

/// <summary>Generates an example <c>node.json</c> with every key, its description and its default.</summary>
static class SettingsExample
{
    /// <summary>The settings that every host of a pool must specify, with example values.</summary>
    static readonly Dictionary<string, object> needed = new()
    {
        [nameof(NodeOptions.Lun)] = "/dev/mapper/WWID",
        [nameof(NodeOptions.Listen)] = "192.0.2.1:7400",
    };

    public static string Text()
    {
        var text = new StringBuilder("// The settings of this host's node: /etc/spm/node.json. Lines that begin with // are comments.\n{\n");
        var keys = typeof(NodeOptions).GetProperties(BindingFlags.Public | BindingFlags.Instance);
        foreach (var key in keys.Where(key => needed.ContainsKey(key.Name)))
        {
            text.Append($"  // {Meaning(key)}\n  {Line(key, needed[key.Name])}\n\n");
        }
        text.Append("  // The remaining settings show their defaults; null means not set.\n");
        var unset = new NodeOptions();
        foreach (var key in keys.Where(key => !needed.ContainsKey(key.Name)))
        {
            text.Append($"\n  // {Meaning(key)}\n  // {Line(key, key.GetValue(unset))}\n");
        }
        return text.Append("}\n").ToString();
    }

    static string Line(PropertyInfo key, object? value) => $"\"{JsonNamingPolicy.CamelCase.ConvertName(key.Name)}\": {JsonSerializer.Serialize(value)},";

    /// <summary>The description of the corresponding 'spm node' option, or else the property's own description.</summary>
    static string Meaning(PropertyInfo key) =>
        NodeSettings.Options.FirstOrDefault(option => SettingsFile.KeyOf(option.Name) == key.Name)?.Description
        ?? key.GetCustomAttribute<DescriptionAttribute>()?.Description
        ?? throw new InvalidOperationException($"{key.Name} has neither an option nor a description, so it cannot be documented.");
}
