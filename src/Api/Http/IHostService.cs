namespace OvirtSpm.Api.Http;

/// <summary>Host operations: handover, SPM preference, maintenance, key rotation and confirming a host dead.</summary>
/// <exception cref="Refusal">The request was rejected or has failed.</exception>
interface IHostService
{
    /// <summary>Handles a peer's handover notice.</summary>
    Task<HandOverNoticeReply> HandleNoticeAsync(HandOverNotice notice);

    /// <summary>R32: whether the node at this address accepts a connection from this host.</summary>
    Task<bool> CanConnectAsync(string? url) => Task.FromResult(false);

    /// <inheritdoc cref="WithdrawRequest"/>
    Task<WithdrawReply> WithdrawAsync(WithdrawRequest request) => throw Refusal.Unsupported("a local domain has no other hosts.");

    /// <summary>On the SPM: hands the role over, and returns the successor.</summary>
    Task<HandOverReply> HandOverAsync(HandOverRequest request);

    /// <summary>Returns the address of a host's node; null if it is this node.</summary>
    /// <param name="host">Host id or name.</param>
    Task<string?> RedirectToHostAsync(string host);

    /// <summary>Sets this host's SPM preference and maintenance state.</summary>
    Task<HostWishesReply> SetPreferencesAsync(HostWishesRequest request);

    /// <summary>Replaces the key with which this host authenticates to the others.</summary>
    Task<RekeyReply> RekeyAsync();

    /// <summary>On the SPM: releases the volumes that were active on a dead host (R11).</summary>
    Task<ConfirmDeadReply> ConfirmDeadAsync(string host, ConfirmDeadRequest request);
}
