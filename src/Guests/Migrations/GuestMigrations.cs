using System.Xml.Linq;

namespace OvirtSpm.Guests.Migrations;

/// <summary>Begins the migrations that leave this host, and resumes the settling of those that a restart has interrupted.</summary>
sealed class GuestMigrations(MigrationHost host) : IMigrationSource
{
    /// <summary>The note is also the claim on a guest that has no record.</summary>
    readonly Lock gate = new();

    readonly List<MigrationNote> interrupted =
        host.Folder.Libvirt.CanReadFiles ? MigrationNote.ReadAll(host.Folder.Root).FindAll(note => note.Domain == host.Domain) : [];

    public Arrivals Arrivals { get; } = new(host);

    string Self => host.Live.Membership.Identity.Name;

    public async Task RunAsync(CancellationToken stop)
    {
        while (interrupted is not [] && !host.Disks.IsReady && !stop.IsCancellationRequested)
        {
            await Coordination.Pause.ForAsync(TimeSpan.FromMilliseconds(100), host.Live.Clock, stop);
        }
        interrupted.FindAll(note => note is { IsSource: false, IsSettled: false }).ForEach(Arrivals.Resume);
        var sent = interrupted.Where(note => note.IsSource).Select(note => new SourceSettling(host, note) { HasNodeRestarted = true });
        await Task.WhenAll(sent.Select(settling => settling.RunAsync()));
    }

    public async Task<string> FindAsync(string guest)
    {
        host.Disks.RefuseUnready(needsHostId: true);
        if (host.Members is null)
        {
            throw Refusal.Unsupported($"the node of '{Self}' has no TLS, which a migration needs. Use 'virsh migrate'.");
        }
        var running = LibvirtFiles.In(LibvirtFiles.RunningFolder(host.Folder.Root), "*.xml")
            .Find(one => one.Name == guest || Guid.TryParse(guest, out var uuid) && one.Uuid == uuid)
            ?? throw Refusal.NotFound(
                $"no guest '{guest}' is registered, or running on '{Self}'. For a guest without a record, run the command on its "
                + "host, which 'spm guest list --all' shows.");
        RefuseBusy(running, (await host.UsesAsync(running.Uuid)).Uses);
        return $"{(await host.Live.Libvirt.CurrentAsync($"{running.Uuid}")).Root}";
    }

    public async Task MigrateAsync(MigrationOrder order, IProgress<double> progress, Action<string> reportWait, CancellationToken stop)
    {
        var guest = DomainXml.Parse(order.Xml);
        var state = await host.Libvirt(guest.Uuid).LookAsync();
        var (uses, hasSilence) = await host.UsesAsync(guest.Uuid);
        RefuseUnfit(guest, state, uses);
        var migration = new TunnelRequest(
            Guid.NewGuid(), guest.Uuid, guest.Name, Runs: state == CopyState.Running, host.Folder.HasAutostart(guest.Name));
        var files = guest.Disks.Where(disk => !disk.ReadOnly).SelectMany(disk => disk.Layers.Take(1))
            .Where(top => top.Type is not ("block" or "network") && DiskPaths.EndsWithUuid(top.Path));
        var note = new MigrationNote(migration, IsSource: true, host.Domain, order.Destination.HostId)
        {
            WasDefined = host.IsDefined(migration), HasDisks = uses is not [],
            Files = hasSilence || uses.Exists(use => use.AreFiles) ? [.. files.Select(top => top.Path)] : [],
        };
        var isShared = uses.Exists(use => use.AreFiles) && await IsSafeAsync(guest);
        lock (gate)
        {
            RefuseBusy(guest, uses);
            note.Write(host.Folder.Root);
        }
        await new OutgoingMigration(host, order, note) { IsShared = isShared }.RunAsync(progress, reportWait, stop);
    }

    /// <summary>libvirt knows only some shared file systems. Its override also skips the checks of caches and clocks.</summary>
    async Task<bool> IsSafeAsync(DomainXml guest)
    {
        var inPool = await host.Sources.ResolveAsync(guest);
        var written = guest.Disks.Where(disk => !disk.ReadOnly && disk.Layers is not []);
        return written.All(disk => inPool.ContainsKey(disk.Target) && IsUncached(disk))
            && !guest.Root.Elements("cpu").Elements("feature").Any(feature => (string?)feature.Attribute("name") == "invtsc");

        static bool IsUncached(DomainDisk disk) =>
            disk.Layers[0].Type == "network" || (string?)disk.Element.Element("driver")?.Attribute("cache") is "none" or "directsync";
    }

    void RefuseBusy(DomainXml guest, List<DiskUseReply> uses)
    {
        if (uses.Find(use => use.Task is not null) is { Task: var task })
        {
            throw Refusal.Conflict($"guest '{guest.Name}' is busy with a task. Try again after 'spm task wait {Shell.Word(task)}'.")
                .Because(GuestRequest.Busy);
        }
        if (MigrationNote.FindOpen(host.Folder.Root, guest.Uuid) is not null)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' is being migrated, or its last migration has not ended. Try again in a moment.")
                .Because(GuestRequest.Busy);
        }
    }

    void RefuseUnfit(DomainXml guest, CopyState state, List<DiskUseReply> uses)
    {
        var why = state switch
        {
            CopyState.Unknown => $"libvirt on '{Self}' does not answer. Run 'systemctl restart libvirtd' there",
            CopyState.Gone => "it is not running any more",
            CopyState.Migrating => "another program is migrating it",
            // The destination would take that pause for the wish of a user.
            _ when state == CopyState.Halted || uses.Exists(use => use.Status is not (null or "running" or "paused") || !use.Writes) =>
                "it is halted, as 'spm health' explains",
            _ => null,
        };
        if (why is not null)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' cannot migrate, because {why}.");
        }
    }
}
