using System.Text.Json;
using Akka.Actor;
using Akka.Serialization;

namespace OvirtSpm.Node.Events;

/// <summary>Serializes events in the API's JSON format, so that the log can be read without Akka.</summary>
sealed class PoolEventSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    /// <summary>The serializer id. It is part of the on-disk format.</summary>
    public const int Number = 7401;

    public override int Identifier => Number;

    public override string Manifest(object o) => EventView.Manifest;

    public override byte[] ToBinary(object obj) => JsonSerializer.SerializeToUtf8Bytes((PoolEvent)obj, WireJson.Options);

    /// <returns>The event, or only the manifest if this release cannot parse the entry, so that the replay skips it.</returns>
    public override object FromBinary(byte[] bytes, string manifest) => (object?)EventView.Parse(manifest, bytes) ?? manifest;
}
