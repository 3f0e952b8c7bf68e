using Microsoft.Extensions.Logging;

namespace OvirtSpm.Node.Mesh;

/// <summary>What the parts of an actor system need that Akka makes by their names.</summary>
sealed class MeshSetup(IMeshDirectory directory, ILogger log) : Akka.Actor.Setup.Setup
{
    public IMeshDirectory Directory => directory;

    public ILogger Log => log;
}
