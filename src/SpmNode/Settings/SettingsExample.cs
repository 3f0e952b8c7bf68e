using System.ComponentModel;
using System.Reflection;
using System.Text;
using System.Text.Json;

namespace OvirtSpm.SpmNode.Settings;

/// <summary>A <c>node.json</c> with every key, what it means and its default.</summary>
static class SettingsExample
{
    /// <summary>Those that a host of a pool needs.</summary>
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

    /// <summary>What the option of 'spm node' says that sets the same, or the key itself where there is none.</summary>
    static string Meaning(PropertyInfo key) =>
        NodeSettings.Options.FirstOrDefault(option => SettingsFile.KeyOf(option.Name) == key.Name)?.Description
        ?? key.GetCustomAttribute<DescriptionAttribute>()?.Description
        ?? throw new InvalidOperationException($"{key.Name} has neither an option nor a description, so it cannot be documented.");
}
