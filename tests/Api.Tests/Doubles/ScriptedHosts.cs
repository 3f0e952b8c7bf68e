using OvirtSpm.Api.Http;
using OvirtSpm.Contracts;

namespace OvirtSpm.Api.Tests;

/// <summary>Keeps what other hosts tell, and answers what the test says.</summary>
sealed class ScriptedHosts : IHostService
{
    public List<HandOverNotice> Heard { get; } = [];

    public List<HandOverRequest> Asked { get; } = [];

    public HandOverNoticeReply Ready { get; set; } = new(true, null);

    public Task<HandOverNoticeReply> HandleNoticeAsync(HandOverNotice notice)
    {
        Heard.Add(notice);
        return Task.FromResult(Ready);
    }

    public Task<HandOverReply> HandOverAsync(HandOverRequest request)
    {
        Asked.Add(request);
        return Task.FromResult(new HandOverReply("a", 1, "b", 2, 1.5));
    }

    public Task<string?> RedirectToHostAsync(string host) => Task.FromResult<string?>(null);

    public Task<HostWishesReply> SetPreferencesAsync(HostWishesRequest request) =>
        Task.FromResult(new HostWishesReply(1, "a", request.Preference ?? 0, request.Maintenance ?? false, "as it was"));

    public Task<RekeyReply> RekeyAsync() => Task.FromResult(new RekeyReply(1, "a"));

    public Task<WithdrawReply> WithdrawAsync(WithdrawRequest request) => Task.FromResult(new WithdrawReply(Withdrawn: true));

    public Task<ConfirmDeadReply> ConfirmDeadAsync(string host, ConfirmDeadRequest request) => Task.FromResult(new ConfirmDeadReply(2, request.Name, [3], 0));
}
