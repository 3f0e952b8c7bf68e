using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace OvirtSpm.Workflows.Seeds;

/// <summary>What a seed of cloud-init's NoCloud source gives every guest that has it, whatever their serials say.</summary>
/// <param name="Medium">The drive and the disk or file, as a message names them.</param>
sealed record CloudSeed(string Medium)
{
    public bool HasFixedAddress { get; init; }

    /// <summary>Its network configuration finds a card by the MAC address, which a clone does not have.</summary>
    public bool MatchesMac { get; init; }

    /// <summary>It asks to be applied before the network is up.</summary>
    public bool IsLocal { get; init; }

    public bool FixesHostName { get; init; }

    public bool FixesHostKeys { get; init; }

    /// <param name="read">Returns the text of a file, which is empty if the seed lacks it.</param>
    public static CloudSeed Of(string medium, Func<string, string> read)
    {
        var (user, meta, network) = (Parse(read("user-data")), Parse(read("meta-data")), Parse(read("network-config")));
        var interfaces = ValueOf(meta, "network-interfaces") ?? "";
        var keys = KeysOf(network).ToList();
        return new(medium)
        {
            HasFixedAddress = keys.Exists(key => key is "address" or "addresses")
                // cloud-init accepts some files that are not valid YAML, such as one with a repeated key.
                || network is null && read("network-config").Contains("address", StringComparison.Ordinal)
                || interfaces.Split('\n').Any(line => line.TrimStart().StartsWith("address", StringComparison.Ordinal)),
            MatchesMac = keys.Exists(key => key is "macaddress" or "mac_address"), IsLocal = ValueOf(meta, "dsmode") == "local",
            FixesHostName = (ValueOf(user, "hostname") ?? ValueOf(user, "fqdn")) is not null
                || ValueOf(user, "preserve_hostname")?.ToLowerInvariant() is "true" or "yes" or "on",
            FixesHostKeys = user?.Children.ContainsKey("ssh_keys") == true,
        };
    }

    /// <returns>Null for a script, and for a text that is not valid YAML.</returns>
    static YamlMappingNode? Parse(string text)
    {
        try
        {
            var yaml = new YamlStream();
            yaml.Load(new StringReader(text));
            return yaml.Documents.FirstOrDefault()?.RootNode as YamlMappingNode;
        }
        catch (Exception wrong) when (wrong is YamlException or InvalidOperationException or ArgumentException)
        {
            return null;
        }
    }

    static string? ValueOf(YamlMappingNode? map, string key) =>
        map is not null && map.Children.TryGetValue(key, out var value) ? (value as YamlScalarNode)?.Value : null;

    /// <summary>The keys with a value in both versions of the network configuration, except in the entries for name servers.</summary>
    static IEnumerable<string> KeysOf(YamlNode? root)
    {
        // An alias may lead back to a node above it.
        HashSet<YamlNode> seen = new(ReferenceEqualityComparer.Instance);
        for (Stack<YamlNode> open = new(root is null ? [] : [root]); open.TryPop(out var node);)
        {
            if (node is YamlSequenceNode list && seen.Add(list))
            {
                list.Children.ToList().ForEach(open.Push);
            }
            if (node is not YamlMappingNode map || !seen.Add(map) || ValueOf(map, "type") == "nameserver")
            {
                continue;
            }
            foreach (var (key, value) in map.Children)
            {
                if (key is YamlScalarNode { Value: { } name and not "nameservers" } && value is not YamlSequenceNode { Children: [] })
                {
                    open.Push(value);
                    yield return name;
                }
            }
        }
    }
}
