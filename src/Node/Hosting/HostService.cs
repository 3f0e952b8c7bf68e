using OvirtSpm.Leases.Resource;
using OvirtSpm.Node.Roles;

namespace OvirtSpm.Node.Hosting;

/// <summary>Implements the host operations of the API.</summary>
sealed class HostService(HostNode node) : IHostService
{
    /// <summary>How long a handover request waits for the successor to acquire the lease.</summary>
    static readonly TimeSpan TakingLimit = TimeSpan.FromSeconds(5);

    Membership Membership => node.Membership;

    SpmRole Role => node.SpmRole ?? throw Refusal.Unavailable("this node does not hold its host id yet. Try again in a moment.");

    public Task<HandOverNoticeReply> HandleNoticeAsync(HandOverNotice notice) => Role.HandleNoticeAsync(notice);

    public Task<WithdrawReply> WithdrawAsync(WithdrawRequest request) => node.Withdrawal.WithdrawAsync(request);

    public Task<bool> CanConnectAsync(string? url) => NodeSocket.AcceptsAsync(url);

    public async Task<HandOverReply> HandOverAsync(HandOverRequest request)
    {
        var role = Role;
        var to = request.To is { } wanted ? (await FindAsync(wanted))[0].Id : (int?)null;
        if (to == Membership.Identity.HostId)
        {
            // The requested host is already SPM. Report success, so that the request is idempotent.
            return new HandOverReply(Membership.Identity.Name, Membership.Identity.HostId, Membership.Identity.Name, Membership.Identity.HostId, 0);
        }
        var end = await role.HandOverAsync(to, request.Why ?? "handover requested");
        if (end is not HandOverEnd.Released released)
        {
            throw Refusal.Conflict($"'{Membership.Identity.Name}' stays SPM: {((HandOverEnd.Stayed)end).Why}.");
        }
        var next = await NextAsync(role, released.Epoch)
            ?? throw Refusal.Unavailable($"'{Membership.Identity.Name}' released the role, "
                + $"but '{released.Name}' has not taken it within {TakingLimit.TotalSeconds:0} s. See 'spm host list'.");
        if (next.OwnerId == Membership.Identity.HostId)
        {
            throw Refusal.Conflict($"'{Membership.Identity.Name}' is SPM again, because '{released.Name}' did not take over. "
                + "'spm status' on that host shows why.");
        }
        var name = Membership.RecordOf(next.OwnerId, next.Generation)?.Name ?? $"host id {next.OwnerId}";
        return new HandOverReply(
            Membership.Identity.Name, Membership.Identity.HostId, name, next.OwnerId, Math.Round(node.ElapsedSince(released.StoppedAt).TotalMilliseconds, 1));
    }

    public async Task<string?> RedirectToHostAsync(string host)
    {
        var found = (await FindAsync(host))[0];
        if (found.Id == Membership.Identity.HostId)
        {
            return null;
        }
        // R40: a fenced boot may still be running.
        var isFenced = found.Record is { } last && node.Volumes.Layers.IsFenced(last) && !await NodeSocket.AcceptsAsync(last.Url);
        if (!isFenced && found is { Record: { Url.Length: > 0 } record, State: HostState.Live or HostState.Unknown })
        {
            return await VerifiedUrlAsync(record);
        }
        var state = isFenced ? "fenced" : found.State.ToString().ToLowerInvariant();
        var message = $"{found} does not respond ({state}), and no other host can answer for it. Try again when it is running.";
        throw new Refusal(RefusalCode.Unavailable, message)
        {
            Reason = isFenced || found.State == HostState.Dead ? AttachRequest.HostDead : null, Host = found.Name,
        };
    }

    public async Task<HostWishesReply> SetPreferencesAsync(HostWishesRequest request)
    {
        if (request.Preference is < 0 or > HostRecord.MostPreference)
        {
            throw Refusal.Invalid($"preference {request.Preference} is not between 0 and {HostRecord.MostPreference}.");
        }
        // Hand over before setting maintenance. Otherwise the role loop would step down by itself, and the caller would not get the
        // outcome.
        var handedOver = request.Maintenance is true ? await LeaveRoleAsync() : null;
        var before = Membership.Preferences;
        await Membership.SetPreferencesAsync(
            new HostPreferences(request.Preference ?? before.Preference, request.Maintenance ?? before.Maintenance));
        var preferences = Membership.Preferences;
        node.Log.Info($"this host's settings: preference {preferences.Preference}, maintenance {(preferences.Maintenance ? "on" : "off")}");
        return new HostWishesReply(
            Membership.Identity.HostId, Membership.Identity.Name, preferences.Preference, preferences.Maintenance,
            handedOver ?? (preferences.Maintenance ? "will not become SPM"
                : preferences.Preference > 0 ? "requests the role from an SPM with a lower preference"
                : "may become SPM, like any other host"),
            Changed: preferences != before);
    }

    public async Task<RekeyReply> RekeyAsync()
    {
        await (node.Messages?.RekeyAsync() ?? throw Refusal.Unavailable("this node has no key."));
        return new RekeyReply(Membership.Identity.HostId, Membership.Identity.Name);
    }

    public async Task<ConfirmDeadReply> ConfirmDeadAsync(string host, ConfirmDeadRequest request)
    {
        _ = Role;
        var pool = node.Pool ?? throw Refusal.NotLeader("this node is not the SPM. Try again: the request then goes to the new SPM.");
        return await pool.ConfirmDeadAsync(await FindAsync(host, orUnused: true), request.Name);
    }

    /// <summary>Hands the role over before maintenance. If no host is ready, this one stays SPM, and the role loop retries.</summary>
    /// <returns>A description of the outcome; null if this host is not the SPM.</returns>
    async Task<string?> LeaveRoleAsync()
    {
        if (node.SpmRole?.Term is null)
        {
            return null;
        }
        try
        {
            return $"'{(await HandOverAsync(new HandOverRequest(null, "this host is entering maintenance"))).To}' is SPM now";
        }
        catch (Refusal refusal)
        {
            return $"still SPM until another host can take over: {refusal.Message}";
        }
    }

    async Task<string> VerifiedUrlAsync(HostRecord host)
    {
        await (node.Clones?.WhenCheckedAsync(host, CloneGuard.QueryTimeout) ?? Task.CompletedTask);
        return node.Clones?.Objection(host) is { } objection ? throw Refusal.Unavailable(objection.Message) : host.Url;
    }

    async Task<LeaderView?> NextAsync(SpmRole role, ulong epoch)
    {
        var started = node.Timestamp;
        while (node.ElapsedSince(started) < TakingLimit)
        {
            var poll = role.NextPoll;
            if (role.Leader is { IsReadable: true, IsFree: false } seen && seen.LeaseVersion > epoch)
            {
                await Membership.RefreshRecordsAsync();
                return seen;
            }
            await Task.WhenAny(poll, node.DelayAsync(TakingLimit - node.ElapsedSince(started)));
        }
        return null;
    }

    async Task<IReadOnlyList<KnownHost>> FindAsync(string host, bool orUnused = false)
    {
        await Membership.RefreshRecordsAsync();
        return await KnownHost.FindAsync(Membership, host, orUnused);
    }
}
