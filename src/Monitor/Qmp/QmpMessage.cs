using System.Text.Json;

namespace OvirtSpm.Monitor.Qmp;

/// <summary>A message from QEMU. Source: QEMU 7.2, docs/interop/qmp-spec.txt.</summary>
public abstract record QmpMessage
{
    private QmpMessage() { }

    /// <param name="Version">For display, such as "7.2.22 (Debian …)".</param>
    public sealed record Greeting(string Version, IReadOnlyList<string> Capabilities) : QmpMessage;

    /// <param name="Id">Null if the reply has no id, or one that is not an integer.</param>
    public sealed record Return(long? Id, JsonElement Value) : QmpMessage;

    /// <param name="Id">Null if QEMU could not parse the command.</param>
    public sealed record Error(long? Id, string ErrorClass, string Description) : QmpMessage;

    public sealed record Event(QmpEvent Value) : QmpMessage;

    /// <summary>Not QMP; ends the session.</summary>
    public sealed record Garbage(string Reason) : QmpMessage;
}
