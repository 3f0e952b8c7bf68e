using System.Text.Json.Nodes;
using OvirtSpm.Leases.HostId;
using OvirtSpm.Node.Roles;

namespace OvirtSpm.SpmNode.Tests.Surface;

/// <summary>The values of state fields. The contracts keep them as strings, so that a node accepts those of a later release.</summary>
static class ApiStates
{
    const string Volume = "ready initializing removing arriving changing damaged elsewhere lost";

    static readonly Dictionary<string, string> values = new()
    {
        ["VolumeReply.state"] = $"{Volume} merged moved",
        ["DiskInfoReply.state DiskSnapshotReply.state"] = $"{Volume} template",
        ["VolumeReply.format DiskInfoReply.format"] = "cow raw tree unknown",
        ["TaskReply.state TransferReply.state"] = "running cancelling done failed cancelled",
        ["SnapshotReply.state"] = "ready merging half_merged",
        ["LeaseReply.state"] = "free held shared updating damaged",
        ["AttachmentReply.state"] = "none writer reader incoming",
        ["SpaceReply.state"] = "active closed",
        ["SpaceReply.level"] = NamesOf<Formats.Sizes.SpaceLevel>(),
        ["HostReply.state"] = NamesOf<HostState>(),
        ["HostReply.role"] = "spm hsm",
        ["StatusReply.role"] = NamesOf<RoleName>(),
        ["SnapshotDiskRequest.quiesce"] = "off try must",
    };

    public static void AddTo(JsonNode document)
    {
        foreach (var (field, words) in values.SelectMany(one => one.Key.Split(' '), (one, name) => (name.Split('.'), one.Value)))
        {
            document["components"]!["schemas"]![field[0]]!["properties"]![field[1]]!["enum"] =
                new JsonArray([.. words.Split(' ').Select(word => (JsonNode)word.Replace('_', ' '))]);
        }
    }

    static string NamesOf<T>() where T : struct, Enum => string.Join(' ', Enum.GetNames<T>()).ToLowerInvariant();
}
