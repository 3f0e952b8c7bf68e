using Microsoft.Extensions.Logging;

namespace OvirtSpm.Node.Mesh;

/// <summary>The dependencies of the components that Akka instantiates by type name.</summary>
sealed class MeshSetup(IMeshDirectory directory, ILogger log) : Akka.Actor.Setup.Setup
{
    public IMeshDirectory Directory => directory;

    public ILogger Log => log;
}
