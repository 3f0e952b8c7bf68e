using System.Text.Json;
using System.Text.RegularExpressions;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Does the name of a backing file in a volume's header mean a volume, or any other file of the host?</summary>
/// <remarks>
/// This program and oVirt write the parent's uuid. Older oVirt wrote <c>../image/volume</c>, and each live merge put another <c>../image/</c>
/// before it (VDSM, storage/volume.py, getBackingVolumePath). A live commit or stream job writes what its QEMU has open, as QEMU 7.2 does it:
/// <code>
/// nbd+unix:///VOLUME?socket=…      /dev/DOMAIN/VOLUME      /dev/mapper/DOMAIN-VOLUME-spm, with its hyphens doubled
/// /…/DOMAIN/images/IMAGE/VOLUME
/// json:{"driver": "qcow2", "file": {"driver": "nbd", "export": VOLUME, "server.type": "unix", "server.path": …}, "backing": {…}}
/// </code></remarks>
static partial class BackingName
{
    const string Uuid = "[0-9a-fA-F]{8}(?:--?[0-9a-fA-F]{4}){3}--?[0-9a-fA-F]{12}";

    public static bool IsVolume(string name) => name.StartsWith("json:", StringComparison.Ordinal)
        ? IsVolumeNode(name)
        : Relative().IsMatch(name) || Socket().IsMatch(name) || Device().IsMatch(name) || InDomain().IsMatch(name);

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

    /// <summary>Only what is known to be harmless: an option of another driver may name a file, too.</summary>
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

    [GeneratedRegex($@"\A(?:\.\./{Uuid}/)*{Uuid}\z")]
    private static partial Regex Relative();

    [GeneratedRegex($@"\Anbd\+unix:///{Uuid}\?socket=[^&\n]+\z")]
    private static partial Regex Socket();

    [GeneratedRegex($@"\A/dev/(?:mapper/)?{Uuid}[-/]{Uuid}(?:-spm)?\z")]
    private static partial Regex Device();

    [GeneratedRegex($@"\A/(?:[^\n]*/)?{Uuid}/images/{Uuid}/{Uuid}\z")]
    private static partial Regex InDomain();
}
