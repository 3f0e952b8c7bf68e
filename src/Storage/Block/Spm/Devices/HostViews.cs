using OvirtSpm.Leases.HostId;

namespace OvirtSpm.Storage.Block.Spm.Devices;

/// <summary>Port: requests a node's view of the LUNs. A null URL means this node.</summary>
delegate Task<DeviceViewReply> AskForView(string? url, DeviceViewRequest request);

/// <summary>Collects the device views of the hosts affected by a change to the LUNs. The set of hosts is read from the storage.</summary>
/// <param name="ask">Null for an offline command, which reaches no node.</param>
sealed class HostViews(PoolDomain domain, Membership membership, ActivationMaps maps, AskForView? ask)
{
    /// <summary>Queries the running hosts. No safety rule depends on this list.</summary>
    public async Task<IReadOnlyList<DeviceView>> OfRunningAsync(DeviceViewRequest request, string what)
    {
        var members = await new MemberRecordStore(domain).ReadUpToAsync(SpmLayout.Hosts);
        var running = (await HostWatch.HeldAsync(domain)).Where(holder => !IsFenced(holder)).Select(holder => holder.HostId).Where(host =>
            ask is not null && members.ElementAtOrDefault(host - 1).Newest is { IsClosed: false }
            && membership.Keeper?.Hosts.Find(host)?.State != HostState.Dead);
        return await AskAsync(running.Select(host => (host, 0ul)), request, what);
    }

    /// <summary>R44: queries the hosts that have any volume active.</summary>
    public async Task<IReadOnlyList<DeviceView>> OfUsersAsync(string what)
    {
        var table = await maps.ReadAllAsync();
        var users = Enumerable.Range(1, SpmLayout.Hosts).Where(host => !table.Of(host).IsIdle);
        return await AskAsync(users.Select(host => (host, 0ul)), new(), what);
    }

    /// <summary>
    /// R42: queries the hosts that hold a host id and were neither confirmed dead nor fenced. A reply from an earlier generation of the
    /// host id is rejected.
    /// </summary>
    public async Task<IReadOnlyList<DeviceView>> OfHoldersAsync(string what)
    {
        await membership.RefreshRecordsAsync();
        List<(int, ulong)> holders = [];
        foreach (var holder in await HostWatch.HeldAsync(domain))
        {
            if (!await new MemberRecordStore(domain).IsConfirmedDeadAsync(holder) && !IsFenced(holder))
            {
                holders.Add((holder.HostId, holder.IsReadable ? holder.Lease!.OwnerGeneration : 1));
            }
        }
        return await AskAsync(holders, new(), what);
    }

    /// <summary>R51: asks a host to stop mapping a read-only volume beyond an offset.</summary>
    /// <exception cref="Refusal">The host has not confirmed it.</exception>
    public async Task ShortenAsync(int host, VolumeLimit limit)
    {
        var what = $"volume {limit.Volume} was not reduced";
        var view = await AskAsync(host, generation: 0, new DeviceViewRequest { Shorten = limit }, what);
        if (view.Reply.IsShortened != true)
        {
            throw Refusal.Conflict($"{what}: its use on {view.Host} has changed in the meantime. Try again.");
        }
    }

    bool IsFenced(HostHolder holder) =>
        holder.IsReadable && FencedBoot.Covers(domain.Latest.Tags, membership.RecordOf(holder.HostId, holder.Lease!.OwnerGeneration));

    Task<DeviceView[]> AskAsync(IEnumerable<(int Id, ulong Generation)> hosts, DeviceViewRequest request, string what) => Task.WhenAll(
        hosts.Where(host => ask is not null || host.Id != maps.HostId).Select(host => AskAsync(host.Id, host.Generation, request, what)));

    async Task<DeviceView> AskAsync(int host, ulong generation, DeviceViewRequest request, string what)
    {
        var record = SpmLayout.IsHost(host) ? await membership.ReadRecordAsync(host) : null;
        var (name, why) = (KnownHost.Label(host, record?.Name), ask is null ? "this command runs without a node" : "it has no node");
        try
        {
            if (ask is not null && record is { Url: [_, ..] url })
            {
                var reply = await ask(host == maps.HostId ? null : url, request);
                if ((reply.Domain, reply.HostId) == ($"{domain.Uuid}", host) && reply.Generation >= generation)
                {
                    return new DeviceView(name, reply);
                }
                why = $"the node at {url} does not hold that host id";
            }
        }
        catch (Refusal refused) when (refused is { Code: RefusalCode.Conflict, TransportError: null } && request.Shorten is not null)
        {
            throw Refusal.Conflict($"{what} on {name}: {refused.Message}");
        }
        catch (Refusal refused)
        {
            why = refused.Message.TrimEnd('.');
        }
        throw Refusal.Conflict($"{what}: {name} has not reported its view of the LUNs ({why}). Start its node and try again. "
            + $"{Advice.ReleaseHost($"{host}")}.");
    }
}
