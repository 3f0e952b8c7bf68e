namespace OvirtSpm.Api.Client;

/// <summary>Sends the handover messages that prompt another host to check the SPM lease immediately.</summary>
interface IPeerNotices
{
    /// <exception cref="Refusal">The peer did not respond, or its response was invalid.</exception>
    Task<HandOverNoticeReply> NotifyAsync(string url, HandOverNotice notice);

    /// <summary>Requests a handover from the SPM.</summary>
    /// <exception cref="Refusal">The SPM rejected the request or did not respond.</exception>
    Task<HandOverReply> AskForHandOverAsync(string url, HandOverRequest request);
}
