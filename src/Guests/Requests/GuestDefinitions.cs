using OvirtSpm.Guests.Control;
using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Restarts;
using OvirtSpm.Guests.Saves;

namespace OvirtSpm.Guests.Requests;

/// <summary>Serves the requests about registered guests, or passes them to the node of the domain that has the guest.</summary>
sealed partial class GuestDefinitions : IGuestDefinitions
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
    readonly RequestTable table;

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
        tidying = new(host, store, local, registration, autostart, folder, restarts.Receives);
        var (memory, unregistered) = (new SavedMemory(host, store, folder), new UnregisteredFirmware(host, poolDisks, folder));
        Upkeep = new(disks, store, locator, sources, runs, local, doubles, autostart, tidying, memory, unregistered, folder);
        Obstacles = new(host, locator, saved, folder);
        var starts = new LibvirtStarter(host, this, runs, folder);
        Restarts = new(disks, store, sources, runs, ends, others, silence, folder, restarts, starts);
        var shutdown = new GuestShutdown(host, store, sources, silence, restarts, folder);
        var removal = new LocalRemoval(host, restoration, local, kept, folder);
        table = new(locator, doubles);
        var rename = new RecordRename(store, locator, restoration, removal, runs, folder);
        AddHandlers(new RecordSteps(host, store, inventory, export, tidying, local, memory, folder), removal, rename);
        var admission = new GuestAdmission(host, sources, local, folder, Restarts.Room, Restarts.Fit);
        var manualStart = new ManualStart(host, store, starts, admission, Obstacles, memory, local, Restarts.Halted, folder);
        var settings = new GuestSettings(host, store, new(store, gate, local, tidying, Upkeep), folder);
        var facts = new RunFacts(host, sources, folder);
        Control = new(store, locator, doubles, manualStart, shutdown, settings, admission, memory, inventory, facts, folder);
    }

    public GuestRestarts Restarts { get; }

    public GuestControl Control { get; }

    public DefinitionUpkeep Upkeep { get; }

    public StartObstacles Obstacles { get; }

    public GuestDoubles Doubles => doubles;

    public DiskSources DiskSources => sources;

    public Task<IReadOnlyList<DefinitionReply>> ListAsync() => inventory.ListAsync();

    public Task<IReadOnlyList<DefinitionReply>> ShowAsync() => inventory.ShowAsync();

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
            await StepAsync(new DefinitionStep.CheckStart($"{guest}"));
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
            await StepAsync(new DefinitionStep.End($"{guest}"));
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
            await StepAsync(new DefinitionStep.ReleaseDisk($"{guest}", [unplugged.Disk]));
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
    /// <returns>The warnings for the user, as of edits that are replaced.</returns>
    public async Task<IReadOnlyList<string>?> RefreshAsync(string? guest)
    {
        var published = LibvirtFiles.In(folder.Location, "*.xml").Find(one => one.Name == guest || $"{one.Uuid}" == guest);
        if (published is null || !folder.HasProcess(published.Name)
            || LibvirtFiles.TryRead(folder.DefinitionOf(published.Name)) is not { } stored || stored.Uuid != published.Uuid)
        {
            return null;
        }
        var current = (await StepAsync(new DefinitionStep.Find($"{stored.Uuid}"))).Guest?.Revision;
        return current is null || current == PortableXml.RevisionOf(stored) ? null
            : (await StepAsync(new DefinitionStep.Define($"{stored.Uuid}"))).Guest!.Warnings;
    }

    /// <summary>Saves a disk that was just added to a libvirt domain, or removed from it.</summary>
    public async Task<PlugDiskReply> FollowAsync(PlugDiskReply changed)
    {
        if (folder.Published.Contains(changed.Domain) || await store.FindAsync(changed.Domain) is not null)
        {
            await StepAsync(new DefinitionStep.SetDisk($"{(await local.ReadAsync(changed.Domain)).Uuid}", [changed.Target]));
        }
        return changed;
    }

    public Task<DefinitionStepReply> StepAsync(DefinitionStep step) => table.AnswerAsync(step);

    public Task<RecordStepReply> StepAsync(string guest, RecordStep step) => table.AnswerAsync(guest, step);
}
