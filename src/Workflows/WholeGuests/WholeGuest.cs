using OvirtSpm.Guests.Runs;
using OvirtSpm.Guests.Store;
using OvirtSpm.Workflows.Backups;
using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>A registered guest as an operation has found it, and the steps on its record.</summary>
/// <param name="url">A node of any shared domain. It passes the steps to the domain that has the record.</param>
sealed class WholeGuest(WorkflowContext context, string url, GuestRecordReply record)
{
    static readonly TimeSpan HostTimeout = TimeSpan.FromSeconds(5);

    public GuestRecordReply Record => record;

    public DefinitionReply Reply => record.Guest;

    public string Name => Reply.Name;

    public string Word => Shell.Guest(Name, Reply.Uuid);

    public string Url => url;

    public bool IsRunning => Reply.State is DefinitionReply.Running or DefinitionReply.Stopping;

    public static async Task<WholeGuest> ReadAsync(
        WorkflowContext context, string url, string guest, RecordStep? step = null)
    {
        await using var node = context.ConnectAsNode(url);
        return new(context, url, (await node.RecordStepAsync(guest, step ?? new RecordStep.Read())).Record);
    }

    /// <returns>The guest's own host if its node answers; otherwise null, which stands for this host.</returns>
    public async Task<string?> FindHostAsync()
    {
        try
        {
            await using var node = await context.ConnectAsNode(url, HostTimeout).OnAsync(Reply.Host);
            return Reply.Host;
        }
        catch (Refusal silent) when (silent.Code is RefusalCode.Unavailable or RefusalCode.NotFound)
        {
            return null;
        }
    }

    public async Task<T> AskAsync<T>(string? host, Func<NodeClient, Task<T>> ask)
    {
        await using var node = context.ConnectAsNode(url);
        return await ask(await node.OnAsync(host));
    }

    public Task<RecordStepReply> StepAsync(RecordStep step, string? host = null) =>
        AskAsync(host, node => node.RecordStepAsync($"{Reply.Uuid}", step));

    /// <param name="snapshot">Null, or a snapshot without an entry, for the present definition and firmware state.</param>
    public async Task<GuestArchive> ReadArchiveAsync(string? snapshot = null) =>
        GuestArchive.Read((await StepAsync(new RecordStep.ReadArchive(snapshot))).Archive);

    /// <param name="what">Such as <c>deleted</c>.</param>
    public void RequireStopped(string what)
    {
        if (IsRunning)
        {
            throw Refusal.Conflict($"guest '{Name}' was not {what}, because it is running on '{Reply.Host}'. Shut it down with "
                + $"'spm guest stop {Word}'.");
        }
    }

    /// <summary>H32: the pool's disks lack the guest's newest data.</summary>
    public void RequireDataInPool(string what)
    {
        if (Reply is { Outside: { } drive, Host: { } host })
        {
            throw Refusal.Conflict($"guest '{Name}' was not {what}, because its newest data is not in the pool, but in {drive} on "
                + $"'{host}'. {OutsideData.Advice(Name, host, drive)}.");
        }
    }

    /// <param name="disk">Any disk of the guest.</param>
    /// <returns>The guest's host if that has its saved memory; otherwise null.</returns>
    public async Task<string?> FindSavingHostAsync(PlacedDisk disk)
    {
        if (IsRunning || Reply.Host is not { } host)
        {
            return null;
        }
        var isSaved = false;
        var users = await PoolHosts.CollectAsync(context.Connect, disk.Domain.Url, [host], node => node.DefinitionsAsync(disk.Top.Volume),
            onFailure: (_, _) => isSaved = Reply.State == DefinitionReply.Saved);
        return isSaved || users.Exists(user => user.Guest == Name && user.State == GuestUserReply.Saved) ? host : null;
    }

    /// <summary>H34: has the guest's own host save its edits now, before the record's definition is used elsewhere.</summary>
    /// <remarks>A guest that has never run has no host, so the hosts that have defined it are asked.</remarks>
    /// <returns>Whether a host was asked, so that the record may have changed.</returns>
    public async Task<bool> SaveEditsAsync()
    {
        var editors = Reply.Host is { } own ? [own] : record.DefinedOn ?? [];
        if (Reply.State is DefinitionReply.Moving or DefinitionReply.Damaged || editors is [])
        {
            return false;
        }
        var hosts = (await AskAsync(null, node => node.HostsAsync())).Where(host => host.MayAnswer()).Select(host => host.Name);
        await PoolHosts.CollectAsync<RecordStepReply>(context.ConnectAsNode, url, hosts.Intersect(editors),
            async node => [await node.RecordStepAsync($"{Reply.Uuid}", new RecordStep.SaveEdits())]);
        return true;
    }

    /// <inheritdoc cref="OtherUsers.FindAsync"/>
    public Task<string?> FindOtherUserAsync(PlacedDisk disk) =>
        new OtherUsers(context, disk.Domain.Url, disk.Neighbors, Name, Reply.Uuid).FindAsync(disk.Top);

    /// <summary>Blocks the guest's starts, and changes its disks. If the first is refused, the guest stays as it was.</summary>
    /// <param name="command">The command that completes the operation.</param>
    public async Task ChangeDisksAsync(string command, string? host, IReadOnlyList<PlacedDisk> disks, DiskRequest change)
    {
        var blocked = (await StepAsync(new RecordStep.Block(command), host)).Record.Guest;
        Report(blocked);
        var isUntouched = Reply.State != DefinitionReply.Moving;
        try
        {
            for (var done = 0; done < disks.Count; done++, isUntouched = false)
            {
                context.Progress.Step = ((double)done / disks.Count, 1.0 / disks.Count);
                await disks[done].RunAsync(context with { Stop = CancellationToken.None }, change);
            }
        }
        catch (Refusal refused) when (isUntouched && VolumeOps.RequestDeduplicator.IsDefinitive(refused))
        {
            await StepAsync(new RecordStep.Unblock(command), host);
            throw;
        }
        catch (Refusal)
        {
            context.Note($"guest '{Name}' cannot start until you repeat the command");
            throw;
        }
    }

    /// <summary>Passes a step's warnings and archives on to the user.</summary>
    public void Report(DefinitionReply reply)
    {
        foreach (var warning in reply.Warnings ?? [])
        {
            context.WarnOnce(warning);
        }
        foreach (var path in reply.Kept ?? [])
        {
            context.NoteOnce($"the former definition and firmware state are kept in {path}");
        }
    }

    /// <summary>The operation has succeeded even if this fails.</summary>
    public async Task TryDefineAsync(string? host, Guid guest)
    {
        try
        {
            Report(await AskAsync(host, node => node.Steps.DefineAsync($"{guest}")));
        }
        catch (Refusal failed)
        {
            context.Note($"the guest is not defined in libvirt until 'spm guest start' does that: {failed.Message}");
        }
    }
}
