using OvirtSpm.Guests.Runs;
using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>A registered guest as an operation in a node has found it, and the steps on its record.</summary>
/// <param name="attempt">H35: the attempt that has claimed the guest. Each step is refused once it has lost that claim.</param>
sealed class WholeGuest(WorkflowContext context, GuestRecordReply record, Guid? attempt = null)
{
    public GuestRecordReply Record => record;

    public DefinitionReply Reply => record.Guest;

    public string Name => Reply.Name;

    public string Word => Shell.Guest(Name, Reply.Uuid);

    public OwnNode Own => context.Own!;

    public Guid? Attempt => attempt;

    public bool IsRunning => Reply.State is DefinitionReply.Running or DefinitionReply.Stopping;

    /// <summary>The guest's writable disks, and those that it had at some snapshot.</summary>
    public IEnumerable<string> DiskIds => Reply.Disks.Union(record.Snapshots.SelectMany(entry => entry.Disks?.Keys ?? []));

    /// <summary>The hosts on which <see cref="SaveEditsAsync"/> has left edits, or has failed.</summary>
    public IReadOnlyList<string> UnsavedOn { get; private init; } = [];

    /// <summary>Those of them that have answered, and so are known to have edits.</summary>
    public IReadOnlyList<string> EditedOn { get; private init; } = [];

    public static async Task<WholeGuest> ReadAsync(WorkflowContext context, string guest) =>
        new(context, (await context.Own!.Definitions.StepAsync(guest, new RecordStep.Read())).Record);

    /// <returns>Null if the guest is not registered.</returns>
    public static Task<WholeGuest?> TryReadAsync(WorkflowContext context, string guest) =>
        Refusal.OrNullAsync(() => ReadAsync(context, guest), unknown => unknown.Reason == GuestRequest.NotRegistered);

    /// <returns>The guest's own host, if that is another one whose node may answer.</returns>
    public async Task<HostReply?> FindOtherHostAsync() => (Reply.Host ?? Own.Host) == Own.Host ? null
        : (await Own.Service.HostsAsync()).FirstOrDefault(host => host.Name == Reply.Host && host.MayAnswer());

    /// <returns>The names of the hosts that are fenced or confirmed dead.</returns>
    public async Task<List<string>> FindGoneHostsAsync()
    {
        var fenced = (await Own.Service.HostsAsync()).Where(host => host.Fenced == true).Select(host => host.Name);
        return [.. fenced.Union((await Own.Definitions.StepAsync(new DefinitionStep.Renewing(""))).Gone ?? [])];
    }

    public Task<RecordStepReply> StepAsync(RecordStep step) => Own.Definitions.StepAsync($"{Reply.Uuid}", step with { Attempt = attempt });

    /// <summary>Sends a step to several hosts. This one is called directly.</summary>
    public async Task<List<Answer<string, RecordStepReply>>> StepOnAsync(IEnumerable<string> hosts, RecordStep step)
    {
        var others = PoolHosts.AskAsync(context.ConnectAsNode, Own.Url, hosts.Except([Own.Host]),
            node => node.RecordStepAsync($"{Reply.Uuid}", step with { Attempt = attempt }));
        var own = await DomainQuery.AskAsync(hosts.Intersect([Own.Host]), (_, _) => StepAsync(step), Timeout.InfiniteTimeSpan);
        return [.. own, .. await others];
    }

    /// <exception cref="Refusal">The operation has lost its claim.</exception>
    public async Task<WholeGuest> RereadAsync() => new(context, (await StepAsync(new RecordStep.Read())).Record, attempt);

    /// <summary>A claim that stays is taken over by the next operation, because its task has ended.</summary>
    public async Task TryReleaseAsync(bool isSettled)
    {
        try
        {
            if (attempt is not null)
            {
                await StepAsync(new RecordStep.Release(isSettled));
            }
        }
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            DiagnosticLog.Tasks.Debug($"the claim on guest '{Name}' was not released: {failed.Message}");
        }
    }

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

    /// <summary>H34: has the guest's own host save its edits now, and note whether it has the guest's saved memory.</summary>
    /// <remarks>A guest that has never run has no host, so the hosts that have defined it are asked.</remarks>
    /// <returns>The guest as it is afterwards.</returns>
    public async Task<WholeGuest> SaveEditsAsync()
    {
        var editors = Reply.Host is { } own ? [own] : record.DefinedOn ?? [];
        if (Reply.State is DefinitionReply.Moving or DefinitionReply.Damaged || editors is [])
        {
            return this;
        }
        var hosts = (await Own.Service.HostsAsync()).Where(host => host.MayAnswer()).Select(host => host.Name);
        var answers = await StepOnAsync([.. hosts.Intersect(editors)], new RecordStep.SaveEdits());
        var unsaved = answers.Where(answer => answer.Value is null or { Record.HasEdits: true }).Select(answer => answer.Domain);
        var edited = answers.Where(answer => answer.Value is { Record.HasEdits: true }).Select(answer => answer.Domain);
        return new(context, (await RereadAsync()).Record, attempt) { UnsavedOn = [.. unsaved], EditedOn = [.. edited] };
    }

    /// <summary>Blocks the guest's starts.</summary>
    /// <param name="command">The command that completes the operation.</param>
    public async Task BlockAsync(string command)
    {
        var now = await RereadAsync();
        if ((now.Record.Run, now.Reply.Revision) != (record.Run, Reply.Revision))
        {
            throw Refusal.Conflict($"guest '{Name}' was started or changed meanwhile, so nothing was done. Repeat the command.");
        }
        Report((await StepAsync(new RecordStep.Block(command))).Record.Guest);
    }

    /// <summary>Blocks the guest's starts, and changes its disks. If the first is refused, the guest stays as it was.</summary>
    /// <inheritdoc cref="BlockAsync" path="/param"/>
    public async Task ChangeDisksAsync(string command, IReadOnlyList<PlacedDisk> disks, DiskRequest change)
    {
        await BlockAsync(command);
        var isUntouched = Reply.State != DefinitionReply.Moving;
        try
        {
            for (var done = 0; done < disks.Count; done++, isUntouched = false)
            {
                // H36: only the SPM of the takeover refuses the steps of an attempt that has lost its claim.
                await RereadAsync();
                context.Progress.Step = ((double)done / disks.Count, 1.0 / disks.Count);
                await disks[done].RunAsync(context with { Stop = CancellationToken.None }, change);
            }
        }
        catch (Refusal refused) when (isUntouched && VolumeOps.RequestDeduplicator.IsDefinitive(refused))
        {
            await StepAsync(new RecordStep.Unblock(command));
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

    /// <summary>The same for a definition that comes from the pool itself, and so gives the guest no new access to its host.</summary>
    public void Report(DefinitionReply reply, DataPath.Disks.DomainXml own) =>
        Report(reply with { Warnings = [.. (reply.Warnings ?? []).Except(HostReferences.Of(own))] });

    /// <summary>The operation has succeeded even if this fails.</summary>
    public async Task TryDefineAsync(Guid guest)
    {
        try
        {
            Report((await Own.StepAsync(new DefinitionStep.Define($"{guest}")))!);
        }
        catch (Refusal failed)
        {
            context.Note($"the guest is not defined in libvirt until 'spm guest start' does that: {failed.Message}");
        }
    }
}
