using System.Text.Json;
using System.Text.RegularExpressions;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>
/// Determines whether the backing file name in a volume's header refers to a volume, as opposed to some other file on the host.
/// </summary>
/// <remarks>
/// ovirt-spm and oVirt write the parent's UUID. Older oVirt releases wrote <c>../image/volume</c>, and each live merge prepended another
/// <c>../image/</c> (VDSM, storage/volume.py, getBackingVolumePath). A live commit or stream job writes the name that its QEMU has open.
/// With QEMU 7.2, the forms are:
/// <code>
/// nbd+unix:///VOLUME?socket=…      /dev/DOMAIN/VOLUME      /dev/mapper/DOMAIN-VOLUME-spm, with its hyphens doubled
/// /…/DOMAIN/images/IMAGE/VOLUME
/// json:{"driver": "qcow2", "file": {"driver": "nbd", "export": VOLUME, "server.type": "unix", "server.path": …}, "backing": {…}}
/// </code>
/// </remarks>
static partial class BackingName
{
    const string Uuid = "[0-9a-fA-F]{8}(?:--?[0-9a-fA-F]{4}){3}--?[0-9a-fA-F]{12}";

    public static bool IsVolume(string name) => name.StartsWith("json:", StringComparison.Ordinal)
        ? IsVolumeNode(name)
        : Relative().IsMatch(name) || Socket().IsMatch(name) || Device().IsMatch(name) || InDomain().IsMatch(name);

    /// <summary>Whether a name is resolved in the directory of the image itself. Only such a name is valid on every host.</summary>
    public static bool IsRelative(string name) => Relative().IsMatch(name);

    /// <summary>Takes a name for which <see cref="IsVolume"/> holds.</summary>
    /// <returns>The UUID in it; null if it has none.</returns>
    public static Guid? VolumeOf(string name)
    {
        if (name.StartsWith("json:", StringComparison.Ordinal))
        {
            using var node = JsonDocument.Parse(name["json:".Length..]);
            return Values(node.RootElement, ["export", "filename"], withBacking: false) is [var only] ? LastUuid(only) : null;
        }
        return LastUuid(Socket().IsMatch(name) ? name.Split('?')[0] : name);
    }

    /// <summary>Takes a name for which <see cref="IsVolume"/> holds.</summary>
    /// <returns>The files, devices and sockets of the host that it leads to.</returns>
    public static List<string> PathsOf(string name)
    {
        if (name.StartsWith("json:", StringComparison.Ordinal))
        {
            using var node = JsonDocument.Parse(name["json:".Length..]);
            return Values(node.RootElement, ["server.path", "filename"], withBacking: true);
        }
        if (Socket().IsMatch(name))
        {
            return [Uri.UnescapeDataString(name.Split("?socket=", 2)[1])];
        }
        return IsRelative(name) ? [] : [name];
    }

    static List<string> Values(JsonElement node, string[] options, bool withBacking) =>
    [
        .. node.EnumerateObject().SelectMany(option => option.Name switch
        {
            "file" => Values(option.Value, options, withBacking),
            "backing" when withBacking => Values(option.Value, options, withBacking),
            var other when options.Contains(other) => [Text(option)],
            _ => [],
        }),
    ];

    static Guid? LastUuid(string text) => EndingUuid().Match(text) is { Success: true } found
        ? Guid.Parse(found.Groups[1].Value.Replace("-", "", StringComparison.Ordinal)) : null;

    static bool IsVolumeNode(string name)
    {
        try
        {
            using var node = JsonDocument.Parse(name["json:".Length..]);
            return IsVolumeNode(node.RootElement);
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <summary>Accepts only options that are known to be harmless, because those of other drivers could also name files.</summary>
    static bool IsVolumeNode(JsonElement node) => node.ValueKind == JsonValueKind.Object && node.EnumerateObject().All(option => option.Name switch
    {
        "file" or "backing" => IsVolumeNode(option.Value),
        "driver" => Text(option) is "qcow2" or "raw" or "nbd" or "host_device",
        "filename" => Device().IsMatch(Text(option)),
        "server.type" => Text(option) == "unix",
        "server.path" or "export" => true,
        _ => false,
    });

    static string Text(JsonProperty option) => option.Value.ValueKind == JsonValueKind.String ? option.Value.GetString()! : "";

    [GeneratedRegex($@"({Uuid})(?:-spm)?\z")]
    private static partial Regex EndingUuid();

    [GeneratedRegex($@"\A(?:\.\./{Uuid}/)*{Uuid}\z")]
    private static partial Regex Relative();

    [GeneratedRegex($@"\Anbd\+unix:///{Uuid}\?socket=[^&\n]+\z")]
    private static partial Regex Socket();

    [GeneratedRegex($@"\A/dev/(?:mapper/)?{Uuid}[-/]{Uuid}(?:-spm)?\z")]
    private static partial Regex Device();

    [GeneratedRegex($@"\A/(?:[^\n]*/)?{Uuid}/images/{Uuid}/{Uuid}\z")]
    private static partial Regex InDomain();
}
