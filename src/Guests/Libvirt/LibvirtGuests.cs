using OvirtSpm.Guests.Requests;
using OvirtSpm.Guests.Saves;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>Passes the calls of libvirt's hook, and the requests about its domains, to the class for each job.</summary>
/// <remarks>
/// libvirt locks a domain while its hook runs, so a hook call never waits for libvirt. A start cannot succeed without its call;
/// every other call may be lost, which <see cref="GuestFollower"/> repairs.
/// </remarks>
sealed class LibvirtGuests : ILibvirtGuests
{
    readonly AttachmentService disks;
    readonly DomainDisks poolDisks;
    readonly PrepareCall start;
    readonly RestoreCall resume;
    readonly ExitedGuests stop;
    readonly GuestFollower follower;
    readonly DiskPlug plug;
    readonly DiskUnplug unplug;
    readonly DiskImports imports;
    readonly Relinking relinking;
    readonly PathUpkeep paths;
    readonly PlugLock plugging = new();

    public LibvirtGuests(
        AttachmentService disks, ManagedDisks managed, DomainDisks poolDisks, SavedGuests saved, GuestDefinitions definitions)
    {
        this.disks = disks;
        this.poolDisks = poolDisks;
        Definitions = definitions;
        var elements = new DiskElements(disks.Host, poolDisks);
        var metadata = new DiskMetadata(disks.Host, poolDisks);
        var attachments = new GuestAttachments(disks, poolDisks, definitions.Doubles);
        stop = new ExitedGuests(disks, managed, saved, definitions);
        start = new PrepareCall(disks, poolDisks, attachments, saved, definitions);
        resume = new RestoreCall(disks, poolDisks, elements, stop, saved);
        follower = new GuestFollower(disks, attachments, stop, plugging, saved, definitions);
        unplug = new DiskUnplug(disks, poolDisks, metadata, plugging, definitions);
        plug = new DiskPlug(disks, managed, poolDisks, elements, metadata, attachments, definitions);
        imports = new DiskImports(disks, elements, attachments);
        relinking = new Relinking(disks, poolDisks, elements, metadata, attachments);
        paths = new PathUpkeep(disks, poolDisks, elements, metadata, saved, definitions);
        ErrorPolicies = new ErrorPolicyUpkeep(disks, poolDisks, definitions);
    }

    public GuestDefinitions Definitions { get; }

    public ErrorPolicyUpkeep ErrorPolicies { get; }

    public UpgradeProgress Upgrades => disks.Host.Upgrades;

    public async Task<LibvirtReply> HookAsync(LibvirtHookRequest request)
    {
        var domain = DomainXml.Parse(request.Xml ?? "");
        var found = poolDisks.Of(domain);
        if (request.Operation == "prepare" && poolDisks.ForeignFilesOf(domain) is [_, ..] files)
        {
            poolDisks.RefuseShadowing(domain, files, await disks.Host.Volumes.ReadAsync());
        }
        switch (request.Operation)
        {
            case "migrate":
                start.ExpectMigration(domain.Uuid);
                break;
            case "prepare" when found.Count > 0:
                stop.NoteStarting(LibvirtAddress.Of(domain.Uuid));
                return Reply() with { Next = await start.PrepareAsync(domain, found, request.IsAutostart == true) };
            case "restore" when found.Count > 0 && !poolDisks.IsManagedByHand(domain, found):
                return await ResumeAsync(domain, found);
            case "restore" when RestoreCall.WithErrorPolicy(found) is [_, ..] corrected:
                return Reply() with { Disks = corrected };
            case "release":
                start.ForgetMigration(domain.Uuid);
                stop.ForgetStarting(LibvirtAddress.Of(domain.Uuid));
                await stop.ReleaseAsync(domain, found);
                break;
        }
        return Reply();
    }

    public Task<PlugDiskReply> PlugAsync(PlugDiskRequest request) => plugging.RunAsync(async () =>
    {
        var plugged = await Definitions.FollowAsync(await plug.RunAsync(request));
        if (plugged.Live && request.Cdrom)
        {
            await unplug.ReleaseBackingLayersAsync(request.Domain!);
        }
        return plugged;
    });

    public Task<PlugDiskReply> UnplugAsync(UnplugDiskRequest request) => unplug.RunAsync(request);

    public async Task<LibvirtReply> ImportAsync(ImportDisksRequest request)
    {
        await plugging.RunAsync(() => imports.RunAsync(request));
        return Reply();
    }

    public async Task<LibvirtReply> FollowMoveAsync(MovedDiskRequest request)
    {
        await relinking.FollowMoveAsync(request);
        return Reply();
    }

    public async Task<LibvirtReply> PublishAsync()
    {
        await paths.PublishAsync();
        return Reply();
    }

    /// <inheritdoc cref="Relinking.FollowTaskAsync"/>
    public Task RestoreDefinitionAsync(string guest) => relinking.FollowTaskAsync(guest);

    /// <inheritdoc cref="ExitedGuests.HasExited"/>
    public bool HasExited(Attachment attachment) => stop.HasExited(attachment);

    public Task RunAsync(CancellationToken ending)
    {
        ending.Register(disks.Host.Links.Stop);
        var deferred = new DeferredStarts(disks, poolDisks, ErrorPolicies);
        return Task.WhenAll(deferred.RunAsync(ending), paths.RunAsync(ending), ErrorPolicies.RunAsync(ending), follower.RunAsync(ending));
    }

    async Task<LibvirtReply> ResumeAsync(DomainXml domain, IReadOnlyList<PoolDisk> found)
    {
        var reply = new LibvirtReply(disks.Host.Links.Folder, await resume.CheckAsync(domain, found));
        start.ExpectResume(domain.Uuid);
        var mayBeRegistered = Definitions.MayBeRegistered(domain, await disks.Host.Volumes.ReadAsync());
        return mayBeRegistered ? reply with { Next = NextStep.Find } : reply;
    }

    LibvirtReply Reply() => new(disks.Host.Links.Folder);
}
