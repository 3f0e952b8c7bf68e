namespace OvirtSpm.Api.Client;

/// <summary>How a host tells the SPM what happened there. At most once: an event that is lost costs a line of the history.</summary>
interface IEventNotices
{
    /// <param name="url">The SPM's, from its record on the LUN.</param>
    /// <returns>False: it certainly has none of them, and may be told again. Null: nobody knows, and it is not told again.</returns>
    Task<bool?> TellAsync(string url, EventNotice notice);
}
