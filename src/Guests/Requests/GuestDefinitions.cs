using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Control;
using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Host;
using OvirtSpm.Guests.Live;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Restarts;
using OvirtSpm.Guests.Runs;
using OvirtSpm.Guests.Saves;
using OvirtSpm.Guests.Store;

namespace OvirtSpm.Guests.Requests;

/// <summary>Serves the requests about registered guests, or passes them to the node of the domain that has the guest.</summary>
sealed class GuestDefinitions : IGuestDefinitions
{
    /// <summary>H5: how long the stop of a guest waits for its last save, which continues afterwards.</summary>
    static readonly TimeSpan SaveTimeout = TimeSpan.FromSeconds(20);

    readonly LiveHost host;
    readonly GuestFolder folder;
    readonly DefinitionStore store;
    readonly GuestLocator locator;
    readonly DiskSources sources;
    readonly GuestRuns runs;
    readonly GuestDoubles doubles;
    readonly LocalDefinitions local;
    readonly Registration registration;
    readonly RecordRestoration restoration;
    readonly RunDisks runDisks;
    readonly GuestInventory inventory;
    readonly GuestExport export;
    readonly SavedGuests saved;
    readonly GuestAutostart autostart;
    readonly LocalTidying tidying;

    public GuestDefinitions(
        AttachmentService disks, DomainDisks poolDisks, SavedGuests saved, OtherDomains others, GuestFolder folder, RestartHost restarts)
    {
        this.saved = saved;
        (host, this.folder, store, sources) = (disks.Host, folder, new(disks), new(disks, poolDisks, others));
        (locator, runDisks, doubles) = (new(store, others), new(disks, sources), new(store, sources, others, new(folder.Location)));
        var kept = new KeptGuests(folder, host.Log);
        var gate = new DefinitionGate(sources, runDisks, kept, folder);
        var (ends, silence) = (new EndRecorder(host, store, folder, restarts.IsStopping), new HostSilence(host));
        (runs, local) = (new(disks, store, sources, runDisks, doubles, kept, ends, folder), new(sources, kept, folder));
        registration = new(store, locator, sources, runs, runDisks, gate, kept, local, folder);
        restoration = new(store, locator, sources, runDisks, gate, kept, folder);
        inventory = new(host, store, sources, others, silence, folder);
        export = new(host.Membership.Identity.Name, sources, runs, local, gate, folder);
        autostart = new(host, store, runs, local, folder);
        tidying = new(host, store, local, registration, autostart, folder);
        var (memory, unregistered) = (new SavedMemory(host, store, folder), new UnregisteredFirmware(host, poolDisks, folder));
        Upkeep = new(disks, store, locator, sources, runs, local, doubles, autostart, tidying, memory, unregistered, folder);
        Obstacles = new(host, locator, saved, folder);
        var starts = new LibvirtStarter(host, Steps, runs, folder);
        Restarts = new(disks, store, sources, runs, ends, others, silence, folder, restarts, starts);
        var shutdown = new GuestShutdown(host, store, sources, silence, restarts, folder);
        var removal = new LocalRemoval(host, restoration, local, kept, folder);
        var records = new RecordSteps(host, store, inventory, export, restoration, removal, tidying, folder);
        var admission = new GuestAdmission(host, sources, local, folder, Restarts.Room, Restarts.Fit);
        var manualStart = new ManualStart(host, store, starts, admission, Obstacles, memory, local, Restarts.Halted, folder);
        var settings = new GuestSettings(host, store, folder);
        Control = new(store, locator, doubles, manualStart, shutdown, settings, records, admission, memory, inventory, folder);
    }

    DefinitionSteps Steps => new(StepAsync);

    public GuestRestarts Restarts { get; }

    public GuestControl Control { get; }

    public DefinitionUpkeep Upkeep { get; }

    public StartObstacles Obstacles { get; }

    public GuestDoubles Doubles => doubles;

    public Task<IReadOnlyList<DefinitionReply>> ListAsync() => inventory.ListAsync();

    /// <summary>Queries no other domain, so that one that hangs does not delay the guests that are not registered.</summary>
    public bool MayBeRegistered(DomainXml domain, IEnumerable<VolumeInfo> all) => PortableXml.RevisionOf(domain) is not null
        || DefinitionStore.In(all).Any(volume => volume.Slot.Guest() == domain.Uuid) || folder.Published.Contains(domain.Name);

    /// <returns>Null unless the guest is registered in this domain.</returns>
    public async Task<DomainXml?> FindRecordAsync(Guid guest, IReadOnlyList<VolumeInfo> all) =>
        DefinitionStore.In(all).FirstOrDefault(one => one.Slot.Guest() == guest) is { } volume
            && await store.ReadAsync(volume) is { Record: not null } found ? found.Definition : null;

    /// <summary>G10: corrects these drives in libvirt's definition of any guest. For a registered one, that is not an edit.</summary>
    public async Task CorrectErrorPolicyAsync(Guid guest, IReadOnlyList<string> targets)
    {
        var stored = await host.Libvirt.DefinitionAsync($"{guest}");
        if (PortableXml.RevisionOf(stored) is not null)
        {
            await local.AcceptErrorPolicyAsync(stored, await FindRecordAsync(guest, await host.Volumes.ReadAsync()), targets);
        }
        await host.Libvirt.CorrectAsync(guest, now =>
            now.Disks.Where(disk => targets.Contains(disk.Target) && ErrorPolicy.NeedsCorrection(disk)).Select(ErrorPolicy.Corrected));
    }

    /// <summary>Checks a restart or an autostart before its disks are attached, which would renew their write stamps (G7).</summary>
    /// <returns>Whether it is a restart.</returns>
    public async Task<bool> CheckStartAsync(Guid guest, bool isAutostart)
    {
        runs.CloseArrival(guest);
        var isRestart = RestartNote.Read(folder, guest) is not null;
        if (isRestart || isAutostart)
        {
            await Steps.CheckStartAsync(guest);
        }
        return isRestart;
    }

    /// <summary>H6: saves the state of a guest whose QEMU has exited. Call this before its disks are released. It never fails.</summary>
    public async Task EndAsync(Guid guest, string name)
    {
        try
        {
            await (runs.IsOpen(guest) && sources.OwnUse(guest) is { } use ? SaveAsync(use) : Task.CompletedTask)
                .WaitAsync(SaveTimeout, host.Clock);
        }
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            host.Log.Warn($"the last firmware state of guest {guest} is not saved yet: {failed.Message}");
        }

        async Task SaveAsync(DiskUseReply use)
        {
            await runs.NoteStopAsync(guest, name, use);
            await Steps.EndAsync(guest);
        }
    }

    /// <summary>H10: removes an unplugged disk from its guest's run. Call this before the disk is detached.</summary>
    /// <returns>False if the disk must stay attached for now.</returns>
    public async Task<bool> TryReleaseAsync(Attachment unplugged)
    {
        // A disk that has moved to another domain is not active here, and still belongs to the run.
        if (unplugged.State != AttachmentState.Writer || host.Find(unplugged.Volume) is null
            || LibvirtAddress.DomainOf(unplugged.Guest) is not { } guest || !runs.IsOpen(guest))
        {
            return true;
        }
        try
        {
            await Steps.ReleaseDiskAsync(guest, unplugged.Disk);
            return true;
        }
        catch (Refusal refused)
        {
            DiagnosticLog.Tasks.Debug($"volume {unplugged.Volume} stays attached: {refused.Message}");
            return false;
        }
    }

    /// <summary>Replaces the outdated definition of a guest that runs on this host. Call this before a disk is removed.</summary>
    /// <remarks>Pacemaker starts a guest from the published XML, and leaves libvirt's stored definition as it is.</remarks>
    public async Task RefreshAsync(string? guest)
    {
        var published = LibvirtFiles.In(folder.Location, "*.xml").Find(one => one.Name == guest || $"{one.Uuid}" == guest);
        if (published is null || !folder.HasProcess(published.Name)
            || LibvirtFiles.TryRead(folder.DefinitionOf(published.Name)) is not { } stored || stored.Uuid != published.Uuid)
        {
            return;
        }
        var current = (await Steps.FindAsync($"{stored.Uuid}"))?.Revision;
        if (current is null || current == PortableXml.RevisionOf(stored))
        {
            return;
        }
        foreach (var warning in (await Steps.DefineAsync($"{stored.Uuid}")).Warnings ?? [])
        {
            host.Log.Warn(warning);
        }
    }

    /// <summary>Saves a disk that was just added to a libvirt domain, or removed from it.</summary>
    public async Task<PlugDiskReply> FollowAsync(PlugDiskReply changed)
    {
        if (folder.Published.Contains(changed.Domain) || await store.FindAsync(changed.Domain) is not null)
        {
            await Steps.SetDiskAsync((await local.ReadAsync(changed.Domain)).Uuid, changed.Target);
        }
        return changed;
    }

    public async Task<DefinitionStepReply> StepAsync(DefinitionStep step)
    {
        step = step with { Guest = (step.Guest ?? "").Trim() };
        if (step is { Direct: false, Action: DefinitionAction.Register or DefinitionAction.Unregister or DefinitionAction.SetDisk })
        {
            await doubles.RequireOneRecordAsync(step.Guest);
        }
        var notes = new GuestNotes();
        switch (step.Action)
        {
            case DefinitionAction.Sources when step.Definitions is { } many:
                return new() { Sources = await sources.OwnOfEachAsync(many) };
            case DefinitionAction.Sources:
                return new(Disks: await sources.OwnAsync(XmlOf(step), withWriters: step.Guest.Length > 0));
            case DefinitionAction.Use:
                return new(Use: Guid.TryParse(step.Guest, out var uuid) ? sources.OwnUse(uuid) : null);
            case DefinitionAction.Users:
                return new() { Users = await inventory.UsersAsync() };
            case DefinitionAction.Records:
                return new() { Records = await inventory.RecordsAsync() };
            case DefinitionAction.ProbeDisk when step.Names is [var disk]:
                await ProbeAsync(step.Guest, disk);
                return new();
            case DefinitionAction.Holders:
                return new() { Holders = await Restarts.HeldDisks.OwnAsync(XmlOf(step), step.Fence) };
            case DefinitionAction.Renewing:
                return new(Names: Restarts.Silence.Renewing()) { Gone = await Restarts.Silence.GoneAsync() };
            case DefinitionAction.RanLast when step.Names is [_, ..] tops && Guid.TryParse(step.Guest, out var stopped):
                var ranLast = await saved.RanLastAsync(stopped, tops);
                return new(Names: ranLast is null ? [] : [host.Membership.Identity.Name]) { RanLast = ranLast };
            case DefinitionAction.CheckVacancy:
                await restoration.RequireVacancyAsync(XmlOf(step));
                return new();
            case DefinitionAction.Register:
                var registered = await registration.RegisterAsync(step);
                await Steps.Direct.FindAsync(registered.Name);
                return new(registered);
            case DefinitionAction.Restore:
                var restored = await restoration.RestoreAsync(GuestArchive.Read(step.Data), notes);
                host.Upgrades.Repeat(Upgrade.Records);
                return await PublishAsync(restored, notes);
            case DefinitionAction.Receive:
                var record = GuestRecord.Parse(step.Data) ?? throw Refusal.Invalid("the data is not the record of a guest.");
                return await PublishAsync(await restoration.ReceiveAsync(record));
        }
        return await locator.FindAsync(step.Guest, step.Direct) switch
        {
            { Own: { } own } => await ServeAsync(step, own, notes),
            { Node: { } node } => await OtherDomains.PassOnAsync(node, step),
            _ => await ServeUnregisteredAsync(step),
        };
    }

    async Task ProbeAsync(string guest, string disk)
    {
        var isRestart = Guid.TryParse(guest, out var uuid) && RestartNote.Read(folder, uuid) is not null;
        using var withoutFencing = isRestart ? DiskClaims.Suspend() : null;
        await runDisks.ProbeAsync(disk);
    }

    void CheckStart(RegisteredGuest guest)
    {
        if (RestartNote.Read(folder, guest.Uuid) is { } restart)
        {
            restart.RequireWanted(guest);
            return;
        }
        autostart.RefuseAtBoot(guest);
    }

    static DomainXml XmlOf(DefinitionStep step) => DomainXml.Parse(step.Xml ?? "");

    async Task<DefinitionStepReply> PublishAsync(RegisteredGuest guest, GuestNotes? notes = null)
    {
        await Upkeep.PublishAsync(guest);
        return new(notes?.AddTo(guest.Describe()) ?? guest.Describe());
    }

    async Task<DefinitionStepReply> ServeAsync(DefinitionStep step, RegisteredGuest guest, GuestNotes notes)
    {
        if (step.Action is DefinitionAction.BeginRollback or DefinitionAction.Export && guest.Record is { IsMoving: false })
        {
            await doubles.RefuseAsync(guest);
        }
        switch (step.Action)
        {
            case DefinitionAction.Find:
                if (Upkeep.CheckForClash(guest) is { } clash)
                {
                    notes.Warnings.Add(clash);
                }
                return await PublishAsync(guest, notes);
            case DefinitionAction.Begin:
                // A manager that repeats a refused start then finds the current XML.
                await Upkeep.PublishAsync(guest);
                guest = await runs.BeginAsync(guest, XmlOf(step));
                return new(runs.NotesOf(guest.Uuid).AddTo(guest.Describe()));
            case DefinitionAction.CheckStart:
                CheckStart(guest);
                return new();
            case DefinitionAction.Arrive:
                var arrival = new GuestNotes();
                local.KeepEdits(guest, arrival);
                return await PublishAsync(await runs.ArriveAsync(guest, XmlOf(step), arrival));
            case DefinitionAction.End:
                await runs.TendAsync(guest);
                return new();
            case DefinitionAction.Define:
                // H32: a run on another host has outdated an external snapshot on this one.
                var hasLeft = guest.Valid is { Outside: null, Host: { } last } && last != host.Membership.Identity.Name;
                if (await local.DefineAsync(guest, notes, dropsOverlays: hasLeft))
                {
                    notes.Warnings.Add(DefinitionUpkeep.EditAdvice(guest));
                }
                await tidying.TryNoteDefinitionAsync(guest);
                return new(notes.AddTo(guest.Describe()));
            case DefinitionAction.SetDisk when step.Names is [var target]:
                return await PublishAsync(await registration.SetDiskAsync(guest, target, notes), notes);
            case DefinitionAction.ReleaseDisk when step.Names is [var disk] && Guid.TryParse(disk, out var id):
                await runs.ChangeDisksAsync(guest, held => held.Except([id]));
                return new();
            case DefinitionAction.BeginRollback:
                guest = await restoration.BeginRollbackAsync(guest, GuestArchive.Read(step.Data), notes);
                return new(notes.AddTo(guest.Describe()), guest.Record!.Format());
            case DefinitionAction.EndRollback:
                guest = await restoration.EndRollbackAsync(guest, GuestArchive.Read(step.Data), notes);
                host.Upgrades.Repeat(Upgrade.Records);
                return await PublishAsync(await runs.ResetAsync(guest, notes), notes);
            case DefinitionAction.Export:
                return await export.ExportAsync(guest);
            case DefinitionAction.Unregister when await doubles.HasOtherRecordAsync(guest):
                return new(await registration.DropDoubleAsync(guest, step.Force));
            case DefinitionAction.Unregister:
                var removed = await registration.UnregisterAsync(guest, step.Force);
                await Upkeep.WithdrawAsync(guest.Name).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing
                    | ConfigureAwaitOptions.ContinueOnCapturedContext);
                return new(removed);
            case DefinitionAction.Leave or DefinitionAction.Stay:
                var isMoving = step.Action == DefinitionAction.Leave;
                guest = await store.ChangeAsync(guest, now =>
                    (now.Record is { IsRollingBack: false } movable ? movable : now.Valid) with { IsMoving = isMoving });
                return new(Data: guest.Record!.Format());
            case DefinitionAction.Drop when guest.Record is { IsMoving: true, IsRollingBack: false }:
                await store.DeleteAsync(guest);
                return new();
            default:
                throw Refusal.Invalid($"the step '{step.Action}' is incomplete, or does not apply to guest '{guest.Name}' now.");
        }
    }

    async Task<DefinitionStepReply> ServeUnregisteredAsync(DefinitionStep step)
    {
        switch (step.Action)
        {
            case DefinitionAction.Begin when XmlOf(step) is var starting && PortableXml.RevisionOf(starting) is not null:
                var word = Shell.Name(starting.Name);
                throw Refusal.Conflict($"guest '{starting.Name}' is not registered, but its definition comes from a registered guest, so "
                    + $"it and this host's firmware state may be outdated. To use them, run 'spm guest register {word}'.");
            case DefinitionAction.End when Guid.TryParse(step.Guest, out var uuid):
                runs.Close(uuid);
                return new();
            case DefinitionAction.Find or DefinitionAction.Begin or DefinitionAction.Arrive or DefinitionAction.SetDisk
                or DefinitionAction.ReleaseDisk or DefinitionAction.CheckStart:
                return new();
            case DefinitionAction.Export:
                return await export.ExportUnregisteredAsync(step.Guest);
            default:
                throw GuestLocator.NotRegistered(step.Guest, step.Direct);
        }
    }
}
