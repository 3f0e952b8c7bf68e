using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;

namespace OvirtSpm.Node.Mesh;

/// <summary>Replaces Akka's serializer 1, which would instantiate any type that a sender names.</summary>
sealed class NoForeignTypes : Serializer
{
    public NoForeignTypes(ExtendedActorSystem system) : base(system)
    {
    }

    /// <summary>Akka uses this constructor if the configuration has settings for the serializer.</summary>
    public NoForeignTypes(ExtendedActorSystem system, Config settings) : base(system) => _ = settings;

    public override int Identifier => 1;

    public override bool IncludeManifest => true;

    public override byte[] ToBinary(object obj) => throw new SerializationException($"{obj.GetType()} is not a message between nodes");

    public override object FromBinary(byte[] bytes, Type type) => throw new SerializationException("a message that names its own type");
}
