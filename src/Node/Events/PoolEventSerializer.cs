using System.Text.Json;
using Akka.Actor;
using Akka.Serialization;

namespace OvirtSpm.Node.Events;

/// <summary>Events as the JSON that the API has, too: whoever reads the LUN without Akka understands it.</summary>
sealed class PoolEventSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    /// <summary>Stands on the LUN.</summary>
    public const int Number = 7401;

    public override int Identifier => Number;

    public override string Manifest(object o) => EventView.Manifest;

    public override byte[] ToBinary(object obj) => JsonSerializer.SerializeToUtf8Bytes((PoolEvent)obj, WireJson.Options);

    /// <returns>For what this version does not understand something that is no event: an SPM goes on behind it.</returns>
    public override object FromBinary(byte[] bytes, string manifest) => (object?)EventView.Parse(manifest, bytes) ?? manifest;
}
