using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Guests.Control;
using OvirtSpm.Guests.Definitions;
using static OvirtSpm.Contracts.DefinitionStep;
using Reply = OvirtSpm.Contracts.DefinitionStepReply;

namespace OvirtSpm.Guests.Requests;

// The table of the requests about guests, and the handlers that need more than one call.
sealed partial class GuestDefinitions
{
    void AddHandlers(RecordSteps records, LocalRemoval removal, RecordRename rename)
    {
        table.Add<Sources>(async step => step.Definitions is { } many ? new() { Sources = await sources.OwnOfEachAsync(many) }
            : new(Disks: await sources.OwnAsync(DomainXml.Parse(step.Xml ?? ""), withWriters: step.Guest.Length > 0)));
        table.Add<Use>(async step => new(Use: Guid.TryParse(step.Guest, out var uuid) ? sources.OwnUse(uuid) : null));
        table.Add<Users>(async step => new() { Users = await inventory.UsersAsync(step.Names) });
        table.Add<DefinitionStep.Records>(async _ => new() { Records = await inventory.RecordsAsync() });
        table.Add<Holders>(async step => new() { Holders = await Restarts.HeldDisks.OwnAsync(DomainXml.Parse(step.Xml), step.Fence) });
        table.Add<Renewing>(async _ => new(Names: Restarts.Silence.Renewing()) { Gone = await Restarts.Silence.GoneAsync() });
        table.Add<CheckVacancy>(step => DoneAsync(restoration.RequireVacancyAsync(DomainXml.Parse(step.Xml))));
        table.Add<Peek>(async step => new(Data: await DiskPeek.ReadAsync(host, OnlyOf(step.Names))));
        table.Add<ProbeDisk>(ProbeAsync);
        table.Add<RanLast>(RanLastAsync);
        table.Add<Register>(RegisterAsync);
        table.Add<Restore>(RestoreAsync);
        table.Add<Receive>(async step => await PublishAsync(await restoration.ReceiveAsync(
            GuestRecord.Parse(step.Data) ?? throw Refusal.Invalid("the data is not the record of a guest.")), new()));

        table.Add<Find>((_, guest, notes) => FindAsync(guest, notes), Nothing);
        table.Add<Begin>((step, guest, _) => BeginAsync(step, guest), BeginUnregistered);
        table.Add<CheckStart>((_, guest, _) => CheckWanted(guest), Nothing);
        table.Add<Arrive>(ArriveAsync, Nothing);
        table.Add<End>((_, guest, _) => DoneAsync(runs.TendAsync(guest)), EndUnregistered);
        table.Add<Define>((_, guest, notes) => DefineAsync(guest, notes));
        table.Add<SetDisk>(async (step, guest, notes) =>
            await PublishAsync(await registration.SetDiskAsync(guest, OnlyOf(step.Names), notes), notes), Nothing);
        table.Add<ReleaseDisk>((step, guest, _) => DoneAsync(runs.ChangeDisksAsync(guest, held => held.Except(step.Names))), Nothing);
        table.Add<BeginRollback>(BeginRollbackAsync);
        table.Add<EndRollback>(EndRollbackAsync);
        table.Add<Export>(async (_, guest, _) => await export.ExportAsync(await RefuseDoublesAsync(guest)),
            step => export.ExportUnregisteredAsync(step.Guest));
        table.Add<Unregister>((step, guest, _) => UnregisterAsync(guest, step.Force));
        table.Add<Leave>(async (_, guest, _) => new Reply(Data: await restoration.SetMovingAsync(guest, isMoving: true)));
        table.Add<Stay>(async (_, guest, _) => new Reply(Data: await restoration.SetMovingAsync(guest, isMoving: false)));
        table.Add<Drop>((_, guest, _) => DoneAsync(restoration.DropMovedAsync(guest)));

        table.Add<RecordStep.Read>((_, guest, notes) => records.DescribeAsync(guest, notes));
        table.Add<RecordStep.Check>((_, guest, notes) => records.DescribeAsync(guest, notes));
        table.Add<RecordStep.ReadArchive>(records.ReadArchiveAsync);
        table.Add<RecordStep.SaveEdits>((_, guest, notes) => records.SaveEditsAsync(guest, notes));
        AddChange<RecordStep.Claim>((step, guest, _) => records.ChangeClaimsAsync(guest, now => ClaimRules.Take(now.Claims, step)));
        AddChange<RecordStep.Release>((step, guest, _) => records.ChangeClaimsAsync(guest, now => ClaimRules.Release(now.Claims, step)));
        AddChange<RecordStep.PutSnapshot>(records.PutSnapshotAsync);
        AddChange<RecordStep.DropSnapshot>((step, guest, _) => records.DropSnapshotAsync(step, guest));
        AddChange<RecordStep.Block>((step, guest, notes) => restoration.BlockAsync(guest, step.Name, notes));
        AddChange<RecordStep.Unblock>((step, guest, _) => records.UnblockAsync(step, guest));
        AddChange<RecordStep.CheckNames>((step, guest, _) => Task.FromResult(rename.RequireFree(guest, step.Names)));
        AddChange<RecordStep.CheckRename>((step, guest, _) => rename.CheckAsync(guest, step.Name));
        AddChange<RecordStep.Rename>((step, guest, notes) => rename.RunAsync(guest, step.Name, notes));
        AddWork<RecordStep.CheckUndefine>((guest, _) => removal.CheckAsync(guest));
        AddWork<RecordStep.Undefine>((guest, notes) => removal.UndefineAsync(RecordSteps.RequireBlocked(guest), notes));
        AddWork<RecordStep.Delete>((guest, _) => store.DeleteAsync(RecordSteps.RequireBlocked(guest)));

        void AddWork<T>(Func<RegisteredGuest, GuestNotes, Task> work) where T : RecordStep => AddChange<T>(async (_, guest, notes) =>
        {
            await work(guest, notes);
            return guest;
        });

        void AddChange<T>(Func<T, RegisteredGuest, GuestNotes, Task<RegisteredGuest>> change) where T : RecordStep =>
            table.Add<T>(async (step, guest, notes) => await records.DescribeAsync(await change(step, guest, notes), notes));
    }

    static Task<Reply> Nothing(DefinitionStep step) => Task.FromResult(new Reply());

    static async Task<Reply> DoneAsync(Task work)
    {
        await work;
        return new();
    }

    static string OnlyOf(IReadOnlyList<string> names) => names is [var only] ? only : throw Refusal.Invalid("'names' must have one entry.");

    async Task<Reply> PublishAsync(RegisteredGuest guest, GuestNotes notes)
    {
        await Upkeep.PublishAsync(guest);
        return new(notes.AddTo(guest.Describe()));
    }

    async Task<RegisteredGuest> RefuseDoublesAsync(RegisteredGuest guest)
    {
        if (guest.Record is { IsMoving: false })
        {
            await doubles.RefuseAsync(guest);
        }
        return guest;
    }

    async Task<Reply> ProbeAsync(ProbeDisk step)
    {
        var isRestart = Guid.TryParse(step.Guest, out var uuid) && RestartNote.Read(folder, uuid) is not null;
        using var withoutFencing = isRestart ? DiskClaims.Suspend() : null;
        return await DoneAsync(runDisks.ProbeAsync(OnlyOf(step.Names)));
    }

    async Task<Reply> RanLastAsync(RanLast step)
    {
        var ranLast = Guid.TryParse(step.Guest, out var uuid) && step.Names is [_, ..] ? await saved.RanLastAsync(uuid, step.Names) : null;
        return new(Names: ranLast is null ? [] : [host.Membership.Identity.Name]) { RanLast = ranLast };
    }

    async Task<Reply> RegisterAsync(Register step)
    {
        var registered = await registration.RegisterAsync(step);
        await StepAsync(new Find(registered.Name) { Direct = true });
        return new(registered);
    }

    async Task<Reply> RestoreAsync(Restore step)
    {
        var notes = new GuestNotes();
        var restored = await restoration.RestoreAsync(GuestArchive.Read(step.Data), notes);
        host.Upgrades.Repeat(Upgrade.Records);
        return await PublishAsync(restored, notes);
    }

    Task<Reply> FindAsync(RegisteredGuest guest, GuestNotes notes)
    {
        if (Upkeep.CheckForClash(guest) is { } clash)
        {
            notes.Warnings.Add(clash);
        }
        return PublishAsync(guest, notes);
    }

    async Task<Reply> BeginAsync(Begin step, RegisteredGuest guest)
    {
        // A manager that repeats a refused start then finds the current XML.
        await Upkeep.PublishAsync(guest);
        guest = await runs.BeginAsync(guest, DomainXml.Parse(step.Xml));
        return new(runs.NotesOf(guest.Uuid).AddTo(guest.Describe()));
    }

    static Task<Reply> BeginUnregistered(Begin step)
    {
        var starting = DomainXml.Parse(step.Xml);
        return PortableXml.RevisionOf(starting) is null ? Nothing(step) : throw Refusal.Conflict(
            $"guest '{starting.Name}' is not registered, but its definition comes from a registered guest, so it and this host's firmware "
            + $"state may be outdated. To use them, run 'spm guest register {Shell.Name(starting.Name)}'.");
    }

    Task<Reply> CheckWanted(RegisteredGuest guest)
    {
        if (RestartNote.Read(folder, guest.Uuid) is { } restart)
        {
            restart.RequireWanted(guest);
        }
        else
        {
            autostart.RefuseAtBoot(guest);
        }
        return Task.FromResult(new Reply());
    }

    async Task<Reply> ArriveAsync(Arrive step, RegisteredGuest guest, GuestNotes notes)
    {
        local.KeepEdits(guest, notes);
        return await PublishAsync(await runs.ArriveAsync(guest, DomainXml.Parse(step.Xml), notes), new());
    }

    Task<Reply> EndUnregistered(End step)
    {
        runs.Close(Guid.TryParse(step.Guest, out var uuid) ? uuid : throw GuestLocator.NotRegistered(step.Guest, step.Direct));
        return Nothing(step);
    }

    async Task<Reply> DefineAsync(RegisteredGuest guest, GuestNotes notes)
    {
        // H32: a run on another host has outdated an external snapshot on this one.
        var hasLeft = guest.Valid is { Outside: null, Host: { } last } && last != host.Membership.Identity.Name;
        if (await local.DefineAsync(guest, notes, dropsOverlays: hasLeft))
        {
            notes.Warnings.Add(DefinitionUpkeep.EditAdvice(guest));
        }
        await tidying.TryNoteDefinitionAsync(guest);
        return new(notes.AddTo(guest.Describe()));
    }

    async Task<Reply> BeginRollbackAsync(BeginRollback step, RegisteredGuest guest, GuestNotes notes)
    {
        guest = await restoration.BeginRollbackAsync(await RefuseDoublesAsync(guest), GuestArchive.Read(step.Data), notes);
        return new(notes.AddTo(guest.Describe()), guest.Record!.Format());
    }

    async Task<Reply> EndRollbackAsync(EndRollback step, RegisteredGuest guest, GuestNotes notes)
    {
        guest = await restoration.EndRollbackAsync(guest, GuestArchive.Read(step.Data), notes);
        host.Upgrades.Repeat(Upgrade.Records);
        return await PublishAsync(await runs.ResetAsync(guest, notes), notes);
    }

    async Task<Reply> UnregisterAsync(RegisteredGuest guest, bool force)
    {
        if (await doubles.HasOtherRecordAsync(guest))
        {
            return new(await registration.DropDoubleAsync(guest, force) with { Changed = true });
        }
        var removed = await registration.UnregisterAsync(guest, force);
        await Upkeep.WithdrawAsync(guest.Name).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing
            | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return new(removed with { Changed = true });
    }
}
