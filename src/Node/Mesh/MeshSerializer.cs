using System.Runtime.Serialization;
using System.Text.Json;
using Akka.Actor;
using Akka.Serialization;

namespace OvirtSpm.Node.Mesh;

/// <summary>Serializes messages under fixed manifest names instead of type names. An unknown manifest is rejected.</summary>
/// <remarks>
/// The bodies use the same JSON as the HTTP API. An incompatible change needs a new name, such as <c>extend/2</c>, and both must be
/// accepted for one release. New fields must be optional.
/// </remarks>
sealed class MeshSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    static readonly Dictionary<string, Type> known = new()
    {
        ["extend/1"] = typeof(ExtendMessage), ["extended/1"] = typeof(ExtendVolumeReply),
        ["refused/1"] = typeof(RefusedMessage), ["elsewhere/1"] = typeof(ElsewhereMessage),
        ["notice/1"] = typeof(HandOverNotice), ["noticed/1"] = typeof(HandOverNoticeReply),
        ["handover/1"] = typeof(HandOverMessage), ["handed-over/1"] = typeof(HandOverReply),
        ["event/1"] = typeof(EventNotice), ["noted/1"] = typeof(EventNoticeReply),
    };

    static readonly Dictionary<Type, string> names = known.ToDictionary(pair => pair.Value, pair => pair.Key);

    public static IEnumerable<Type> Types => known.Values;

    public override int Identifier => 7400;

    public override string Manifest(object o) => names[o.GetType()];

    public override byte[] ToBinary(object obj) => JsonSerializer.SerializeToUtf8Bytes(obj, obj.GetType(), WireJson.Options);

    public override object FromBinary(byte[] bytes, string manifest)
    {
        var type = known.GetValueOrDefault(manifest) ?? throw new SerializationException("a message of an unknown type");
        return JsonSerializer.Deserialize(bytes, type, WireJson.Options) ?? throw new SerializationException($"an empty message '{manifest}'");
    }
}
