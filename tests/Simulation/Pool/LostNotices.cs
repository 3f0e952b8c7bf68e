using OvirtSpm.Api.Client;
using OvirtSpm.Contracts;

namespace OvirtSpm.Simulation.Pool;

/// <summary>Handover messages that never arrive, so that only the lease tells the hosts of a change.</summary>
internal sealed class LostNotices : IPeerNotices
{
    public Task<HandOverNoticeReply> NotifyAsync(string url, HandOverNotice notice) => throw Refusal.Unavailable("the notice was lost");

    public Task<HandOverReply> AskForHandOverAsync(string url, HandOverRequest request) => throw Refusal.Unavailable("it was lost");
}
