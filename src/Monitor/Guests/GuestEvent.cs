namespace OvirtSpm.Monitor.Guests;

/// <summary>An asynchronous event from a session. Timestamps are on the watch's clock.</summary>
public abstract record GuestEvent
{
    private GuestEvent() { }

    public sealed record ThresholdPassed(string Node, long ThresholdBytes, long ExcessBytes, long Timestamp) : GuestEvent;

    /// <param name="PausedForSpace">The disk is out of space, and the error pauses the guest.</param>
    public sealed record IoError(string Node, bool PausedForSpace, long Timestamp) : GuestEvent;

    public sealed record Resumed : GuestEvent;

    public sealed record Paused : GuestEvent;

    /// <summary>A disk was added or removed, or a block job may have changed a chain.</summary>
    public sealed record DisksChanged : GuestEvent;
}
