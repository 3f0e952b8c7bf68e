using System.Collections.Concurrent;
using OvirtSpm.Coordination;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Live;
using OvirtSpm.Guests.References;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>Attaches the disks of libvirt's domains when they start, and detaches them when they stop.</summary>
/// <remarks>
/// libvirt locks a domain while its hook runs, so a hook call never waits for libvirt. A start cannot succeed without its call;
/// every other call may be lost, which the loop repairs by asking libvirt about the domains that have attachments.
/// </remarks>
sealed partial class LibvirtGuests(
    AttachmentService disks, ManagedDisks managed, DomainDisks poolDisks, SavedGuests saved, GuestDefinitions definitions) : ILibvirtGuests
{
    /// <summary>libvirt's definition of the storage pool, which <c>spm libvirt setup</c> creates.</summary>
    public const string PoolDefinition = $"/etc/libvirt/storage/{DomainDisks.LibvirtPool}.xml";

    static readonly TimeSpan Busy = TimeSpan.FromMilliseconds(100), Idle = TimeSpan.FromSeconds(1), AskAgain = TimeSpan.FromSeconds(1);
    static readonly TimeSpan PublishEvery = TimeSpan.FromSeconds(30), MigrateNoteLasts = TimeSpan.FromMinutes(10);
    static readonly TimeSpan EditTimeout = TimeSpan.FromSeconds(10);

    readonly LiveHost host = disks.Host;
    readonly DomainEditor editor = new(disks.Host, poolDisks);
    readonly ConcurrentDictionary<Guid, long> migrating = [];
    readonly SemaphoreSlim plugging = new(1);

    /// <summary>Guests between their hook call and the first connection to their QEMU.</summary>
    readonly ConcurrentDictionary<string, bool> starting = [];

    public GuestDefinitions Definitions => definitions;

    public async Task<LibvirtReply> HookAsync(LibvirtHookRequest request)
    {
        var domain = DomainXml.Parse(request.Xml ?? "");
        var found = poolDisks.Of(domain);
        if (request.Operation == "prepare" && poolDisks.ForeignFilesOf(domain) is [_, ..] files)
        {
            poolDisks.RefuseShadowing(domain, files, await host.Volumes.ReadAsync());
        }
        switch (request.Operation)
        {
            case "migrate":
                migrating[domain.Uuid] = host.Clock.GetTimestamp();
                break;
            case "prepare" when found.Count > 0:
                starting[LibvirtAddress.Of(domain.Uuid)] = true;
                return new LibvirtReply(host.Links.Folder) { Next = await PrepareAsync(domain, found) };
            case "restore" when found.Count > 0 && !poolDisks.IsManagedByHand(domain, found):
                return new LibvirtReply(host.Links.Folder, await RestoreAsync(domain, found))
                {
                    Next = definitions.MayBeRegistered(domain, await host.Volumes.ReadAsync()) ? DefinitionAction.Find : null,
                };
            case "release":
                migrating.TryRemove(domain.Uuid, out _);
                starting.TryRemove(LibvirtAddress.Of(domain.Uuid), out _);
                await ReleaseAsync(domain, found);
                break;
        }
        return new LibvirtReply(host.Links.Folder);
    }

    public async Task<PlugDiskReply> PlugAsync(PlugDiskRequest request)
    {
        await plugging.WaitAsync();
        try
        {
            var plugged = await editor.PlugAsync(request, async (domain, disk, plug) =>
            {
                disks.RefuseUnready(needsHostId: true);
                var all = await disks.SettledAsync([.. disk.Ids], toWrite: !disk.Xml.ReadOnly);
                await VerifyAsync(domain, [disk], all, incoming: false);
                var before = disks.List.All;
                var attachment = await AttachAsync(domain, disk, all, incoming: false);
                try
                {
                    await plug();
                }
                catch (Refusal) when (!before.Exists(one => !one.HasEnded && (one.Disk, one.Guest) == (attachment.Disk, attachment.Guest)))
                {
                    await managed.ReleaseAsync([attachment]);
                    throw;
                }
                Watch(attachment.Guest, domain.Name).PollNow();
            }, AdoptAsync);
            plugged = await definitions.FollowAsync(plugged);
            if (plugged.Live && request.Cdrom)
            {
                await ReleaseBackingLayersAsync(request.Domain!);
            }
            return plugged;
        }
        finally
        {
            plugging.Release();
        }
    }

    public async Task<LibvirtReply> ImportAsync(ImportDisksRequest request)
    {
        await plugging.WaitAsync();
        try
        {
            await new DiskImports(disks, editor, AdoptAsync).RunAsync(request);
            return new LibvirtReply(host.Links.Folder);
        }
        finally
        {
            plugging.Release();
        }
    }

    public async Task<LibvirtReply> FollowMoveAsync(MovedDiskRequest request)
    {
        disks.RefuseUnready(needsHostId: false);
        var all = await host.Volumes.ReadAsync();
        var top = VolumeLookup.Find(request.Disk ?? "", all);
        await (request.Guest is { } domain ? AdoptAsync(domain, request.GuestName, top) : Task.CompletedTask);
        try
        {
            await editor.RelinkAsync(top, all).WaitAsync(EditTimeout, host.Clock);
        }
        catch (Exception failed) when (failed is Refusal or TimeoutException or UnauthorizedAccessException)
        {
            var problem = $"libvirt may still use the former path of {top.Alias ?? top.Name}; run 'spm guest attach': {failed.Message}";
            host.Log.Warn(request.Guest is null ? throw Refusal.Unavailable(problem) : problem);
        }
        return new LibvirtReply(host.Links.Folder);
    }

    public async Task<LibvirtReply> PublishAsync()
    {
        var all = await host.Volumes.ReadAsync();
        var map = DiskMap.Of(all);
        var offered = map.Tops.Where(top => top.IsUsable && map.PartOf(top) != DiskPart.GuestRecord && !host.Volumes.Present(top).IsSocket)
            .Select(top => DiskPaths.LinkName(map.AddressOf(top), top)).Where(name => !host.Links.IsForeign(host.Links.PathOf(name)));
        host.Links.Create();
        host.Links.Inspect();
        offered.ToList().ForEach(host.Links.Offer);
        var known = all.SelectMany(volume => new[] { volume.Uuid, volume.Slot?.Image ?? default, map.AddressOf(volume) }).ToHashSet();
        host.Links.Prune((_, id, isLink) => isLink || known.Contains(id));
        return new LibvirtReply(host.Links.Folder);
    }

    /// <summary>Restores the disks' permanent paths in a libvirt guest's definition, after a live task has settled.</summary>
    public async Task RestoreDefinitionAsync(string guest)
    {
        try
        {
            await (LibvirtAddress.DomainOf(guest) is { } domain ? editor.RestoreAsync(domain) : Task.CompletedTask)
                .WaitAsync(EditTimeout, host.Clock);
            disks.PruneLinks();
        }
        catch (Exception failed) when (failed is Refusal or TimeoutException)
        {
            host.Log.Warn($"the definition of {guest} still names volumes, and may need 'spm guest attach': {failed.Message}");
        }
    }

    /// <summary>Checks the pid file instead of querying libvirt, which stops before the node does.</summary>
    public bool HasExited(Attachment attachment) => attachment.GuestName is not null && !starting.ContainsKey(attachment.Guest)
        && (!File.Exists(PidFileOf(attachment.GuestName)) || PidOf(attachment.GuestName) is { } pid && ProcessIdentity.Of(pid) is null);

    public async Task RunAsync(CancellationToken stop)
    {
        _ = new DeferredStarts(disks, poolDisks).RunAsync(stop).NoteDefects("starting deferred guests");
        Dictionary<string, (Task Check, object? Seen)> checks = [];
        stop.Register(host.Links.Stop);
        var publishing = Task.CompletedTask;
        var hasConvertedSaves = false;
        var formerSources = new FormerSources(host, poolDisks, editor, definitions);
        for (; !stop.IsCancellationRequested; await Pause.ForAsync(checks.Count > 0 ? Busy : Idle, host.Clock, stop))
        {
            if (!disks.IsReady)
            {
                continue;
            }
            var watches = host.Guests.Watches().Select(one => (one.Asked.Qmp, one.Watch.State))
                .Where(one => LibvirtAddress.DomainOf(one.Qmp) is not null).DistinctBy(one => one.Qmp).ToDictionary();
            var guests = disks.List.All.Where(one => one is { IsLibvirt: true, HasEnded: false })
                .Select(one => one.Guest).Union(watches.Keys);
            checks = guests.ToDictionary(guest => guest, guest =>
            {
                var (last, state) = (checks.GetValueOrDefault(guest), watches.GetValueOrDefault(guest));
                return last.Check is { IsCompleted: false } || state is { Connected: true } && ReferenceEquals(last.Seen, state.Files)
                    ? last
                    : state is { Connected: true } ? (TryAsync(() => FollowDisksAsync(guest, state), TimeSpan.Zero), state.Files)
                    : (TryAsync(() => ReconcileAsync(guest), AskAgain), null);
            });
            if (publishing.IsCompleted)
            {
                publishing = TryAsync(KeepPathsAsync, PublishEvery);
            }
        }

        async Task KeepPathsAsync()
        {
            if (File.Exists(host.Libvirt.Root + PoolDefinition))
            {
                await PublishAsync();
            }
            else
            {
                host.Links.Inspect();
            }
            if (!hasConvertedSaves)
            {
                await ConvertEarlierSavesAsync();
                hasConvertedSaves = true;
            }
            if (host.Libvirt.CanReadFiles)
            {
                await TryAsync(formerSources.ReplaceAsync, TimeSpan.Zero);
                await editor.Metadata.RecordAllAsync();
            }
        }

        async Task TryAsync(Func<Task> step, TimeSpan rest)
        {
            try
            {
                await step();
            }
            catch (Exception later) when (later is Refusal or IOException or UnauthorizedAccessException)
            {
                host.Log.Warn($"libvirt's guests and their disks cannot be compared now: {later.Message}");
            }
            await Pause.ForAsync(rest, host.Clock, stop);
        }
    }

    /// <summary>
    /// Attaches a disk that was activated as a copy target to its guest. If the guest has stopped since, the loop detaches it.
    /// </summary>
    async Task AdoptAsync(Guid domain, string? name, VolumeInfo top)
    {
        if (host.Find(top.Uuid) is not { ReadOnly: false })
        {
            return;
        }
        var (id, guest) = (DiskMap.Of(await host.Volumes.ReadAsync()).AddressOf(top), LibvirtAddress.Of(domain));
        using var held = await disks.List.LockAsync(id);
        if (disks.List.All.FindAll(one => one.Disk == id) is var others && others.TrueForAll(one => one.Guest.Length == 0))
        {
            var link = others.FirstOrDefault()?.Link;
            disks.List.Put(new Attachment(id, top.Uuid, guest, AttachmentState.Writer) { GuestName = name, Link = link });
            others.ForEach(disks.List.Remove);
        }
        Watch(guest, name ?? $"{domain}").RefreshDisks();
    }

    async Task ReleaseAsync(DomainXml domain, IReadOnlyList<PoolDisk> found)
    {
        disks.RefuseUnready(needsHostId: false);
        var own = disks.List.All.FindAll(one => one.Guest == LibvirtAddress.Of(domain.Uuid));
        var all = found.Any(disk => disk.Above > 0) ? await host.Volumes.ReadAsync() : [];
        var covered = found.Where(disk => disk.Above > 0).Select(disk => disk.TopIn(DiskMap.Of(all))).OfType<VolumeInfo>()
            .Select(DiskMap.Of(all).AddressOf).ToList();
        disks.List.Update(own, one => one with { IsCovered = one.State == AttachmentState.Writer && covered.Contains(one.Disk) });
        await EndAsync(LibvirtAddress.Of(domain.Uuid), own);
    }

    async Task EndAsync(string guest, IReadOnlyList<Attachment> attachments)
    {
        if (attachments.Any(one => disks.List.Current(one) is { HasEnded: false }))
        {
            await definitions.EndAsync(LibvirtAddress.DomainOf(guest)!.Value);
        }
        await saved.EndAsync(LibvirtAddress.DomainOf(guest)!.Value, attachments);
        disks.List.Update(attachments, one => one with { HasEnded = true });
        if (!disks.List.All.Exists(one => one.Guest == guest && !one.HasEnded))
        {
            await host.Guests.ForgetAtAsync(guest);
        }
        await managed.ReleaseAsync(attachments);
    }

    /// <summary>Checks a guest that has no connected watch: it is starting, libvirt is down, or its stop was missed.</summary>
    async Task ReconcileAsync(string guest)
    {
        var own = disks.List.All.FindAll(one => one.Guest == guest && !one.HasEnded);
        var isActive = await host.Guests.Libvirt!.IsActiveAsync(LibvirtAddress.DomainOf(guest)!.Value, host.Ending);
        if (isActive == false)
        {
            await EndAsync(guest, own);
        }
        else if (own.Find(one => disks.List.Current(one) is { HasEnded: false }) is { GuestName: { } name })
        {
            Watch(guest, name);
        }
        if (isActive == true)
        {
            // Grant access to the new sockets first. QEMU reads an image with bitmaps in order to describe it, so the watch cannot connect
            // until QEMU can open them.
            var all = await host.Volumes.ReadAsync();
            host.AdmitToSockets(own.Select(one => DiskMap.Of(all).FindAddress(one.Disk)).OfType<VolumeInfo>()
                .SelectMany(top => SnapshotList.ChainOf(top, all)));
        }
    }

    string PidFileOf(string? guest) => LibvirtFiles.PidFile(host.Libvirt.Root, guest);

    int? PidOf(string? guest) => LibvirtFiles.PidOf(host.Libvirt.Root, guest);

    GuestWatch Watch(string guest, string name)
    {
        if (host.Guests.At(guest).Watch is null)
        {
            var isTaken = host.Guests.Watches().Any(other => other.Asked.Name == name);
            host.Guests.Watch(new WatchGuestRequest(guest, isTaken ? $"{name}.{LibvirtAddress.DomainOf(guest)}" : name));
        }
        return host.Guests.At(guest).Watch ?? throw Refusal.Unavailable($"guest '{name}' has stopped meanwhile.");
    }
}
