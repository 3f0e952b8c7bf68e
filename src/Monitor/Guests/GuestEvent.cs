namespace OvirtSpm.Monitor.Guests;

/// <summary>An asynchronous event from a session. Timestamps are on the watch's clock.</summary>
public abstract record GuestEvent
{
    private GuestEvent() { }

    public sealed record ThresholdPassed(string Node, long ThresholdBytes, long ExcessBytes, long Timestamp) : GuestEvent;

    /// <summary>An I/O error that pauses the guest.</summary>
    /// <param name="Source">The device's node, or its <see cref="DeviceStatus.Alias"/>.</param>
    public sealed record IoError(string Source, bool IsNoSpace, long Timestamp) : GuestEvent;

    public sealed record Resumed : GuestEvent;

    public sealed record Paused : GuestEvent;

    /// <summary>The guest has ended its own run.</summary>
    /// <param name="Reason">QEMU's word for the cause, such as <c>guest-shutdown</c> or <c>guest-reset</c>.</param>
    public sealed record ShutDown(string Reason) : GuestEvent;

    /// <summary>A disk was added or removed, or a block job may have changed a chain.</summary>
    public sealed record DisksChanged : GuestEvent;
}
