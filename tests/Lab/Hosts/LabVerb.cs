using OvirtSpm.Tools.Demo;

namespace OvirtSpm.Lab.Hosts;

/// <summary>A verb of the program that runs on a client, until it ends or somebody ends it.</summary>
internal sealed class LabVerb
{
    private LabVerb(LabClient client, string arguments)
    {
        PidFile = Path.Combine(client.Share, $"verb-{Guid.NewGuid():N}");
        Outcome = client.RunAsync($"echo $$ >{PidFile}; exec {LabNode.Program} {arguments}");
    }

    /// <summary>Has its process id, which the server and all clients know it by.</summary>
    public string PidFile { get; }

    public Task<ToolOutcome> Outcome { get; }

    public static LabVerb Start(LabClient client, string arguments) => new(client, arguments);
}
