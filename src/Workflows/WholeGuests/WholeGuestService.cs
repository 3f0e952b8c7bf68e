using OvirtSpm.Api.Http;
using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.WholeGuests;

/// <inheritdoc cref="IWholeGuests"/>
/// <param name="self">The address of this node's API.</param>
/// <param name="readDomains">Reads the host's domains, which may change while the node runs.</param>
sealed class WholeGuestService(INodeService node, string self, Func<DomainSet> readDomains) : IWholeGuests
{
    public async Task<GuestInfoReply> GetAsync(Caller caller, string guest) => await (await DescriptionAsync(caller, guest)).InfoAsync();

    public async Task<IReadOnlyList<GuestSnapshotReply>> SnapshotsAsync(Caller caller, string guest) =>
        await (await DescriptionAsync(caller, guest)).SnapshotsAsync();

    public async Task<IReadOnlyList<GuestRunReply>> RunsAsync(Caller caller) =>
        await GuestRunQuery.AskAsync(ContextOf(caller), await node.HostsAsync(), guest: null);

    public async Task<DefinitionReply> StartAnywhereAsync(Caller caller, string guest, StartGuestRequest request)
    {
        var context = ContextOf(caller);
        var found = await WholeGuest.ReadAsync(context, guest);
        var (reply, loads) = (found.Reply, new HostLoads(context, self) { NeedsAdmission = caller.Role < Role.Admin });
        // Its own host also explains why a blocked or damaged guest cannot start.
        var host = found.IsRunning || reply.State is DefinitionReply.Moving or DefinitionReply.Damaged ? reply.Host
            : (await loads.ChooseAsync(reply.Name, HostLoads.MemoryOf(reply), reply))[0];
        await using var there = context.Connect(self);
        return await (await there.OnAsync(host)).StartGuestAsync($"{reply.Uuid}", request);
    }

    public async Task FetchEditsAsync(Caller caller, string guest)
    {
        try
        {
            var found = await WholeGuest.ReadAsync(ContextOf(caller), guest);
            await (found.Reply.Host == node.Status().Name ? Task.CompletedTask : found.SaveEditsAsync());
        }
        catch (Refusal refused)
        {
            // The start reports its own obstacles, and the former host reports the edits.
            DiagnosticLog.Tasks.Debug($"the edits of guest '{guest}' were not fetched: {refused.Message}");
        }
    }

    public async Task<IReadOnlyList<string>> PushRevisionAsync(Caller caller, string guest)
    {
        var context = ContextOf(caller);
        if (await WholeGuest.TryReadAsync(context, guest) is not { } found || await found.FindOtherHostAsync() is not { Name: var host })
        {
            return [];
        }
        var (_, warnings, failure) = (await PoolHosts.AskAsync(context.Connect, self, [host], async there =>
            (await there.RecordStepAsync(guest, new RecordStep.Read())).Record.IsDefinedHere
                ? (await there.StepAsync(new DefinitionStep.Define(guest))).Guest!.Warnings : null))[0];
        return failure is null ? [.. (warnings ?? []).Select(warning => $"on '{host}', {warning}")]
            : [$"libvirt on '{host}' may keep the former definition until the guest's next start: {failure.Message}"];
    }

    public async Task<IReadOnlyList<string>> CheckMemoryAsync(Caller caller, DefinitionReply guest)
    {
        var loads = (await new HostLoads(ContextOf(caller), self).ReadAsync()).Select(host => host.Load).OfType<HostLoadReply>();
        var most = loads.Select(load => load.UsedBytes + Math.Max(load.FreeBytes, load.FreeHugeBytes)).DefaultIfEmpty().Max();
        return most > 0 && guest.MemoryBytes > most
            ? [$"no host has more than {SizeText.Format(most)} of memory for guests, so the pool cannot start or restart this one"] : [];
    }

    public async Task PrepareUnregisterAsync(Caller caller, string guest, bool force)
    {
        var context = ContextOf(caller);
        var reading = force ? Refusal.OrNullAsync(() => WholeGuest.ReadAsync(context, guest)) : WholeGuest.TryReadAsync(context, guest);
        if (await reading is not { } found)
        {
            return;
        }
        var taking = new ClaimTaking(context, new("", Guid.Empty, "", "", "", Task: ""));
        await Refusal.OrNullAsync(() => taking.FindEqualAsync(found, isRunning: false), why => force && why.Code != RefusalCode.Conflict);
        try
        {
            await (force ? Task.CompletedTask : new GuestSnapshots(context, found).DropLostAsync());
        }
        catch (Refusal refused)
        {
            // The entries stay, and the request itself reports them.
            DiagnosticLog.Tasks.Debug($"the snapshots of guest '{guest}' were not compared with its disks: {refused.Message}");
        }
    }

    public Task<PlugDiskReply?> PassOnAsync(Caller caller, PlugDiskRequest request) =>
        PassOnAsync(caller, request.Domain, there => there.PlugAsync(request));

    public Task<PlugDiskReply?> PassOnAsync(Caller caller, UnplugDiskRequest request) =>
        PassOnAsync(caller, request.Domain, there => there.UnplugAsync(request));

    async Task<PlugDiskReply?> PassOnAsync(Caller caller, string? guest, Func<NodeClient, Task<PlugDiskReply>> change)
    {
        if (string.IsNullOrWhiteSpace(guest) || node.GuestControl is not { } control || !await control.IsKnownAsync(guest.Trim()))
        {
            return null;
        }
        var context = ContextOf(caller);
        if (await WholeGuest.TryReadAsync(context, guest) is not { } found
            || found.Reply.State is DefinitionReply.Moving or DefinitionReply.Damaged)
        {
            return null;
        }
        var isOwn = (found.Reply.Host ?? node.Status().Name) == node.Status().Name;
        var mayRun = found.IsRunning || found.Reply is { State: DefinitionReply.Interrupted, Down: null };
        // A script may start the guest with virsh on the host on which it has changed the definition.
        var host = isOwn || found.Record.IsDefinedHere && !mayRun ? null : (await found.FindOtherHostAsync())?.Name;
        if (host is not null && (await PoolHosts.AskAsync(context.Connect, self, [host], there => there.StatusAsync()))[0].Failure is null)
        {
            await using var there = context.Connect(self).Toward(host);
            return await change(there) with { Host = host };
        }
        if (mayRun && !isOwn)
        {
            throw Refusal.Unavailable($"guest '{found.Name}' was not changed, because it may be running on '{found.Reply.Host}', whose "
                + $"node does not answer. Start that node, or stop the guest with 'spm guest stop {found.Word}'.");
        }
        if (!mayRun && !(isOwn && found.Record.IsDefinedHere))
        {
            await found.Own.StepAsync(new DefinitionStep.Define($"{found.Reply.Uuid}"));
        }
        return null;
    }

    async Task<GuestDescription> DescriptionAsync(Caller caller, string guest)
    {
        var context = ContextOf(caller);
        return new(context, await WholeGuest.ReadAsync(context, guest));
    }

    WorkflowContext ContextOf(Caller caller) =>
        (DiskService.ContextOf(caller) with { Domains = readDomains(), Own = new(node, self) }).WithDomainAt(self);
}
