using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Libvirt;
using OvirtSpm.Guests.Live;

namespace OvirtSpm.Guests.Definitions;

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
    readonly LocalDefinitions local;
    readonly Registration registration;
    readonly GuestInventory inventory;

    public GuestDefinitions(AttachmentService disks, DomainDisks poolDisks, OtherDomains others, GuestFolder folder)
    {
        (host, this.folder, store, sources) = (disks.Host, folder, new(disks), new(disks, poolDisks, others));
        (locator, runs, local) = (new(store, others), new(disks, store, sources, folder), new(sources, folder));
        registration = new(store, locator, sources, runs, local, folder);
        inventory = new(host, store, folder);
        Upkeep = new(disks, store, locator, sources, runs, local, folder);
    }

    public DefinitionUpkeep Upkeep { get; }

    public Task<IReadOnlyList<DefinitionReply>> ListAsync() => inventory.ListAsync();

    /// <summary>Queries no other domain, so that one that hangs does not delay the guests that are not registered.</summary>
    public bool MayBeRegistered(DomainXml domain, IEnumerable<VolumeInfo> all) => PortableXml.RevisionOf(domain) is not null
        || DefinitionStore.In(all).Any(volume => volume.Slot.Guest() == domain.Uuid) || folder.Published.Contains(domain.Name);

    public async Task<DefinitionReply> StartAsync(string guest)
    {
        var defined = (await StepAsync(new(DefinitionAction.Define, guest))).Guest!;
        try
        {
            await (folder.HasProcess(defined.Name) ? Task.CompletedTask : Virsh.RunAsync("start", $"{defined.Uuid}"));
        }
        catch (Refusal refused) when (refused.Message.Split("spm: ", 2) is [_, var fromHook])
        {
            // libvirt passes on only the text of the hook's refusal.
            throw Refusal.Conflict($"guest '{defined.Name}' was not started: {fromHook}").Because(
                fromHook.Contains(AttachmentService.AwaitsFencing, StringComparison.Ordinal) ? AttachRequest.HostSilent : null);
        }
        return defined with { State = DefinitionReply.Running, Host = host.Membership.Identity.Name };
    }

    /// <summary>H6: saves the state of a guest whose QEMU has exited. Call this before its disks are released. It never fails.</summary>
    public async Task EndAsync(Guid guest)
    {
        try
        {
            await (runs.IsOpen(guest) && sources.OwnUse(guest) is { } use ? SaveAsync(use) : Task.CompletedTask)
                .WaitAsync(SaveTimeout, host.Clock);
        }
        catch (Exception failed) when (failed is Refusal or IOException or UnauthorizedAccessException or TimeoutException)
        {
            host.Log.Warn($"the last firmware state of guest {guest} is not saved yet: {failed.Message}");
        }

        async Task SaveAsync(DiskUseReply use)
        {
            await runs.NoteStopAsync(guest, use);
            await StepAsync(new(DefinitionAction.End, $"{guest}"));
        }
    }

    /// <summary>Saves a disk that was just added to a libvirt domain, or removed from it.</summary>
    public async Task<PlugDiskReply> FollowAsync(PlugDiskReply changed)
    {
        if (folder.Published.Contains(changed.Domain) || await store.FindAsync(changed.Domain) is not null)
        {
            await StepAsync(new(DefinitionAction.SetDisk, $"{(await local.ReadAsync(changed.Domain)).Uuid}", Names: [changed.Target]));
        }
        return changed;
    }

    public async Task<DefinitionStepReply> StepAsync(DefinitionStep step)
    {
        step = step with { Guest = (step.Guest ?? "").Trim() };
        switch (step.Action)
        {
            case DefinitionAction.Sources:
                return new(Disks: await sources.OwnAsync(XmlOf(step), withWriters: step.Guest.Length > 0));
            case DefinitionAction.Use:
                return new(Use: Guid.TryParse(step.Guest, out var uuid) ? sources.OwnUse(uuid) : null);
            case DefinitionAction.Owners:
                return new(Names: await inventory.OwnersAsync(step.Names ?? []));
            case DefinitionAction.CheckVacancy:
                await registration.RequireVacancyAsync(XmlOf(step));
                return new();
            case DefinitionAction.Register:
                var registered = await registration.RegisterAsync(step);
                await StepAsync(new(DefinitionAction.Find, registered.Name, Direct: true));
                return new(registered);
            case DefinitionAction.Restore:
                return await PublishAsync(await registration.RestoreAsync(GuestArchive.Read(step.Data)));
            case DefinitionAction.Receive:
                var record = GuestRecord.Parse(step.Data) ?? throw Refusal.Invalid("the data is not the record of a guest.");
                return await PublishAsync(await registration.ReceiveAsync(record));
        }
        return await locator.FindAsync(step.Guest, step.Direct) switch
        {
            { Own: { } own } => await ServeAsync(step, own),
            { Node: { } node } => await OtherDomains.AskAsync(node, step),
            _ => await ServeUnregisteredAsync(step),
        };
    }

    static DomainXml XmlOf(DefinitionStep step) => DomainXml.Parse(step.Xml ?? "");

    async Task<DefinitionStepReply> PublishAsync(RegisteredGuest guest)
    {
        await Upkeep.PublishAsync(guest);
        return new(guest.Describe());
    }

    async Task<DefinitionStepReply> ServeAsync(DefinitionStep step, RegisteredGuest guest)
    {
        switch (step.Action)
        {
            case DefinitionAction.Find:
                return await PublishAsync(guest);
            case DefinitionAction.Begin:
                // A manager that repeats a refused start then finds the current XML.
                await Upkeep.PublishAsync(guest);
                return new((await runs.BeginAsync(guest, XmlOf(step))).Describe());
            case DefinitionAction.Arrive:
                return await PublishAsync(await runs.ArriveAsync(guest, XmlOf(step)));
            case DefinitionAction.End:
                await runs.TendAsync(guest);
                return new();
            case DefinitionAction.Define:
                return new(guest.Describe() with { Warnings = await local.DefineAsync(guest) ? [DefinitionUpkeep.EditAdvice(guest)] : [] });
            case DefinitionAction.SetDisk when step.Names is [var target]:
                return await PublishAsync(await registration.SetDiskAsync(guest, target));
            case DefinitionAction.Export:
                return new(Data: new GuestArchive(guest.Definition, runs.NewestOf(guest)).Format());
            case DefinitionAction.Unregister:
                var removed = await registration.UnregisterAsync(guest);
                await Upkeep.WithdrawAsync(guest.Name).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing
                    | ConfigureAwaitOptions.ContinueOnCapturedContext);
                return new(removed);
            case DefinitionAction.Leave or DefinitionAction.Stay:
                var isMoving = step.Action == DefinitionAction.Leave;
                guest = await store.ChangeAsync(guest, now => (now.Record ?? now.Valid) with { IsMoving = isMoving });
                return new(Data: guest.Record!.Format());
            case DefinitionAction.Drop when guest.Record is { IsMoving: true }:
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
                var word = Shell.Word(starting.Name);
                throw Refusal.Conflict($"guest '{starting.Name}' is not registered, but its definition comes from a registered guest, so "
                    + $"it and this host's firmware state may be outdated. To use them, run 'spm guest register {word}'.");
            case DefinitionAction.End when Guid.TryParse(step.Guest, out var uuid):
                runs.Close(uuid);
                return new();
            case DefinitionAction.Find or DefinitionAction.Begin or DefinitionAction.Arrive or DefinitionAction.SetDisk:
                return new();
            case DefinitionAction.Export:
                var known = folder.HasLibvirt ? await folder.Libvirt.NamesAndUuidsAsync() : [];
                if (!known.Contains(step.Guest))
                {
                    return new();
                }
                var portable = await sources.MakePortableAsync(await local.ReadAsync(step.Guest));
                var archive = new GuestArchive(portable, FirmwareFiles.Of(portable, folder.Root).Read());
                return new(Data: archive.Format()) { Warnings = FirmwareFiles.Unlocated(portable) };
            default:
                throw Refusal.NotFound($"no guest '{step.Guest}' is registered. 'spm guest list --all' shows the guests.");
        }
    }
}
