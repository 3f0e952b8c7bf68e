namespace OvirtSpm.Api.Client;

/// <summary>Sends a host's events to the SPM. Delivery is at most once: a lost event only leaves a gap in the event log.</summary>
interface IEventNotices
{
    /// <param name="url">The SPM's address, from its host record.</param>
    /// <returns>False if no event was accepted, so they may be resent. Null if the outcome is unknown, so they must not be.</returns>
    Task<bool?> NotifyAsync(string url, EventNotice notice);
}
