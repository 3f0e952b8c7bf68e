namespace OvirtSpm.Monitor;

/// <summary>Where this library, which has no dependencies, reports diagnostics. Null disables a report.</summary>
public static class MonitorTrace
{
    /// <summary>Receives QMP commands, outcomes and events by name. Arguments are omitted because they may contain secrets.</summary>
    public static Action<string>? Qmp { get; set; }

    /// <summary>Receives each exception that a port throws. The watch continues.</summary>
    public static Action<Exception>? PortFailed { get; set; }
}
