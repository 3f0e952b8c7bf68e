using System.Reflection;
using Microsoft.Extensions.Configuration;

namespace OvirtSpm.SpmNode.Settings;

/// <summary>A node's configuration file. Its keys are those of <see cref="NodeOptions"/>, or the names of the options.</summary>
static class SettingsFile
{
    /// <summary>An alias of <see cref="NodeOptions.Lun"/>.</summary>
    public const string Domain = "domain";

    static readonly Dictionary<string, string> known = typeof(NodeOptions).GetProperties(BindingFlags.Public | BindingFlags.Instance).Select(key => key.Name)
        .Select(name => (Plain(name), name))
        .Concat([(Domain, nameof(NodeOptions.Lun)), ("advertise", nameof(NodeOptions.AdvertiseUrl)), ("device", nameof(NodeOptions.Devices)), ("holdlimit", nameof(NodeOptions.HoldLimitSeconds))])
        .ToDictionary(pair => pair.Item1, pair => pair.Item2);

    /// <param name="warn">Receives a warning for each ignored key.</param>
    /// <exception cref="Refusal">The file cannot be read, or a key appears to be mistyped.</exception>
    public static IEnumerable<KeyValuePair<string, string?>> Read(string path, bool optional, Action<string> warn)
    {
        IConfigurationRoot file;
        try
        {
            file = new ConfigurationBuilder().Add(new SettingsSource { Path = path, Optional = optional }).Build();
        }
        catch (InvalidDataException bad)
        {
            throw Refusal.Invalid($"{path}: the configuration cannot be read: {bad.GetBaseException().Message}");
        }
        Dictionary<string, string> spellings = [];
        foreach (var section in file.GetChildren())
        {
            if (NameOf(section.Key, path) is not { } name)
            {
                warn($"{path}: '{section.Key}' is not a node setting and is ignored");
                continue;
            }
            // The binder would drop a value of the wrong shape, and start the node without that setting.
            var isList = name == nameof(NodeOptions.Devices);
            if (!isList && section.GetChildren().Any())
            {
                throw Refusal.Invalid($"{path}: '{section.Key}' must be a single value, not a list or an object.");
            }
            if (!spellings.TryAdd(name, section.Key))
            {
                if (file[spellings[name]] is { } same && same == section.Value)
                {
                    continue;
                }
                throw Refusal.Invalid($"{path}: '{spellings[name]}' is '{file[spellings[name]]}' and '{section.Key}' is '{section.Value}', "
                    + "but they are two names for one setting. Keep only one of them.");
            }
            if (section.Value is { } value)
            {
                yield return new(isList && value.Length > 0 ? $"{name}:0" : name, value);
            }
            foreach (var entry in section.AsEnumerable(makePathsRelative: true).Where(entry => entry.Value is not null))
            {
                yield return new($"{name}:{entry.Key}", entry.Value);
            }
        }
    }

    /// <returns>The <see cref="NodeOptions"/> property that the option sets, or null if there is none.</returns>
    public static string? KeyOf(string option) => known.GetValueOrDefault(Plain(option));

    static string? NameOf(string key, string path)
    {
        var plain = Plain(key);
        if (known.TryGetValue(plain, out var name))
        {
            return name;
        }
        // Refuse likely typos: ignoring "watchdgo" would start the node without a watchdog.
        return NearWord.Find(plain, known.Keys) is { } near
            ? throw Refusal.Invalid($"{path}: unknown setting '{key}'. Did you mean "
                + $"'{System.Text.Json.JsonNamingPolicy.CamelCase.ConvertName(near == Domain ? near : known[near])}'?")
            : null;
    }

    /// <summary><c>host-id</c>, <c>hostId</c> and <c>HOST_ID</c> are one key.</summary>
    static string Plain(string key) => key.Replace("-", "", StringComparison.Ordinal).Replace("_", "", StringComparison.Ordinal).ToLowerInvariant();
}
