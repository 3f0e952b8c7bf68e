using OvirtSpm.Api.Http;

namespace OvirtSpm.Storage.Local.Hosting;

/// <summary>The host service of a local domain, which has no other hosts and no SPM role to hand over.</summary>
sealed class OnlyHost(string name) : IHostService
{
    public Task<HandOverNoticeReply> HandleNoticeAsync(HandOverNotice notice) => throw Alone;

    public Task<HandOverReply> HandOverAsync(HandOverRequest request) => throw Alone;

    public Task<string?> RedirectToHostAsync(string host) => string.Equals(host, name, StringComparison.OrdinalIgnoreCase)
        ? Task.FromResult<string?>(null) : throw Refusal.NotFound(
            $"this domain is on local storage of host '{name}' and is not shared with other hosts. "
            + $"Contact the node of '{host}' with --url.");

    public Task<HostWishesReply> SetPreferencesAsync(HostWishesRequest request) => throw Alone;

    public Task<RekeyReply> RekeyAsync() => throw Alone;

    public Task<ConfirmDeadReply> ConfirmDeadAsync(string host, ConfirmDeadRequest request) => throw Alone;

    Refusal Alone => Refusal.Unsupported($"this domain is on local storage of host '{name}', the only host that uses it.");
}
