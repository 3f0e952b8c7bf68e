using OvirtSpm.Api.Http;

namespace OvirtSpm.Workflows.Tests;

/// <summary>Forwards the requests for a node's other hosts, and records its maintenance state.</summary>
sealed class TestHosts(TestNode node) : IHostService
{
    public bool IsInMaintenance { get; private set; }

    /// <summary>The host does not respond to a change of its state.</summary>
    public bool IsDown { get; set; }

    /// <summary>The names of the hosts that this one cannot reach.</summary>
    public HashSet<string> Unreachable { get; } = [];

    public Task<string?> RedirectToHostAsync(string host)
    {
        var found = node.OtherHosts.Find(other => other.Name == host || $"{other.HostId}" == host);
        return Unreachable.Contains(found?.Name ?? "") ? throw Refusal.Unavailable("no answer.") : Task.FromResult(found?.Url);
    }

    public Task<HostWishesReply> SetPreferencesAsync(HostWishesRequest request)
    {
        IsInMaintenance = IsDown ? throw Refusal.Unavailable("no answer.") : request.Maintenance == true;
        return Task.FromResult(new HostWishesReply(1, node.HostName, 0, IsInMaintenance, ""));
    }

    public Task<HandOverNoticeReply> HandleNoticeAsync(HandOverNotice notice) => throw new NotSupportedException();

    public Task<HandOverReply> HandOverAsync(HandOverRequest request) => throw new NotSupportedException();

    public Task<RekeyReply> RekeyAsync() => throw new NotSupportedException();

    public Task<ConfirmDeadReply> ConfirmDeadAsync(string host, ConfirmDeadRequest request) => throw new NotSupportedException();
}
