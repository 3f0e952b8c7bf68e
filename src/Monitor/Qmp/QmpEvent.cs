using System.Text.Json;

namespace OvirtSpm.Monitor.Qmp;

/// <param name="Name">BLOCK_WRITE_THRESHOLD, STOP…</param>
/// <param name="Data">An object, or undefined when the event has none.</param>
/// <param name="ArrivedTimestamp">When the message was fully received, on the session's clock.</param>
public sealed record QmpEvent(string Name, JsonElement Data, long ArrivedTimestamp);
