using OvirtSpm.Linux;
using OvirtSpm.Node.Kinds;
using OvirtSpm.Node.Startup;
using OvirtSpm.Storage.Files.Kernel;
using OvirtSpm.Storage.Files.Offline;
using OvirtSpm.Terminal;
using OvirtSpm.VolumeOps.Hooks;

namespace OvirtSpm.Storage.Files.Hosting;

/// <summary>A file domain.</summary>
/// <param name="path">The domain's own directory.</param>
sealed class DirectoryPlace(string path) : SharedPlace
{
    public override string Path => path;

    public override IStoragePool OpenReader() => new ShareReader(Open());

    public override async Task<IControlArea> OpenControlAreaAsync(bool readOnly) =>
        await OrCloseAsync(Open(), share => FileDomain.OpenAsync(share, readOnly));

    public override async Task ExportAsync(RescueExport export, CancellationToken stop)
    {
        using var share = Open();
        var storage = await FileStorage.OpenAsync(share);
        await export.RunAsync(async () =>
        {
            var volumes = await storage.VolumesAsync();
            var rescue = new RescueChain(volumes.All, IsDecidedAsync, raw => FileWork.RawCapacityAsync(share, volumes.File(raw.Uuid)),
                layer => ShareCheck.TruncationAsync(storage, volumes.File(layer.Uuid)!));
            var chain = await rescue.ReadAsync(volumes.Find(export.Volume));
            await ForeignOverlay.RefuseAsync(storage, volumes.File(chain[0].Uuid)!);
            string PathOf(string volume) => volumes.File(Guid.Parse(volume))!.Path;
            var stamps = chain.Select(layer => $"{StoredDisk.StampOf(layer)} {ModificationTime(PathOf(layer.Name)):O}");
            var users = await new VolumeUses(share).AllAsync();
            var space = new FileSpace(share, storage.Description.BlockSize, PathOf);
            return new StoredDisk(space, [.. chain.Select(FileWork.LayerOf)], string.Join('\n', stamps))
            {
                ActiveOn = [.. users.Where(user => user.Volume == chain[0].Uuid).Select(user => $"host id {user.HostId}")],
                Warning = rescue.Warning,
            };
        }, CommandPorts.Offline(), stop);
    }

    public override async Task<IReadOnlyList<Finding>> CheckHostAsync()
    {
        using var domain = await OpenControlAreaAsync(readOnly: true);
        var mount = ShareMount.Of(path);
        return
        [
            Finding.Fine(DirectoryFinding, $"{path}, domain {domain.Uuid}"),
            mount.WhyNotShared() is { } why
                ? Finding.Wrong("locks", $"{path}: {why}. If other hosts use the domain, mount it with NFS 4 and without 'nolock'")
                : Finding.Fine("locks", $"locks on {mount.FileSystem} exclude other programs"),
        ];
    }

    public override async Task AdoptAsync(Adoption adoption, CancellationToken stop)
    {
        adoption.RefusePoolSize();
        // A file domain needs no watchdog.
        var options = adoption.HasWatchdogTimeout ? adoption.Options : adoption.Options with { WatchdogTimeoutSeconds = 0 };
        using var share = Open();
        var storage = await FileStorage.OpenAsync(share);
        if (storage.Settings is not null)
        {
            Output.Print(adoption.Json, new AdoptionReply($"{storage.Uuid}", Adopted: true, Written: false),
                $"domain {storage.Uuid} is already adopted; nothing to do.");
            return;
        }
        OfflineShareAdoption.Check(storage, options);
        if (ShareMount.Of(path).WhyNotShared() is { } why)
        {
            throw Refusal.Unsupported($"{path}: domain {storage.Uuid} was not adopted: {why}: two hosts could write to the same disk. "
                + "Mount it with NFS 4 and without 'nolock'.");
        }
        if (!adoption.Yes)
        {
            await ShowAdoptionAsync(storage, adoption.Json);
            return;
        }
        var epoch = (await AdoptAsync(options, stop)).Pool.Epoch;
        Output.Print(adoption.Json, new AdoptionReply($"{storage.Uuid}", Adopted: true, Written: true, epoch),
            $"domain {storage.Uuid} is adopted: epoch {epoch}. 'spm domain release' returns it to oVirt.");
    }

    public async Task<PoolSettings> AdoptAsync(AdoptionOptions options, CancellationToken stop)
    {
        using var beside = OvirtLocalLock.Share(path);
        using var share = Open();
        return await OfflineShareAdoption.RunAsync(share, CommandPorts.Offline(), options, stop);
    }

    public override async Task<OvirtInventory> ReadOvirtAsync()
    {
        using var share = Open();
        var storage = await FileStorage.OpenAsync(share);
        return await OvirtInventory.ReadAsync(storage.Uuid, async () => (await storage.VolumesAsync()).All, async (store, buffer) =>
        {
            using var file = ImageFile.Open($"{path}/{FileVolume.PathIn($"{store.Slot!.Image}", store.Name)}");
            await (file.SizeBytes >= buffer.Length ? file.ReadAsync(0, buffer) : throw new IOException("it is truncated"));
        });
    }

    public override async Task<string> ReleaseAsync(Release release, CancellationToken stop)
    {
        if (!release.Yes)
        {
            using var share = Open();
            var uuid = (await FileStorage.OpenAsync(share)).Uuid;
            if (await OfflineShareRelease.HasSpmFilesAsync(share))
            {
                await CheckReturnAsync(release);
                throw Refusal.Conflict($"{path}: the host records and journal of domain {uuid} would be deleted; its volumes would be "
                    + "kept. Use --yes to proceed.");
            }
        }
        return await HandBackAsync(release, stop)
            ? $"{path} belongs to oVirt again. 'spm domain adopt' prepares it for spm once more."
            : $"{path} contains no spm data; nothing to do.";
    }

    /// <returns>False if the domain contains no spm data.</returns>
    public Task<bool> HandBackAsync(Release release, CancellationToken stop) =>
        new OfflineShareRelease(Open, empty => OvirtLocalLock.Restore(path, empty), CommandPorts.Offline())
            { Check = () => CheckReturnAsync(release) }.RunAsync(release.Wait, stop);

    public override async Task<IEnumerable<string>> RemoveAsync(bool yes, bool wait, CancellationToken stop)
    {
        using var parent = new LinuxShare(System.IO.Path.GetDirectoryName(path)!);
        await new OfflineShareRemoval(Open, parent, CommandPorts.Offline()).RunAsync(System.IO.Path.GetFileName(path), yes, wait, stop);
        return [];
    }

    protected override PoolHooks Hooks() => new(ThisHost.Hooks(), FileParts.PathsIn(path));

    protected override IStoragePool OpenPool(bool wait) => new OfflineShare(Open, CommandPorts.Offline(), wait);

    protected override IFileTransfer OpenFiles(bool wait) => new OfflineShare(Open, CommandPorts.Offline(), wait);

    protected override MoveEnd OpenMoveEnd()
    {
        var share = Open();
        return new(
            share.Path, share, async () => (await FileStorage.OpenAsync(share)).Uuid,
            (ports, wait, stop) => OfflineShare.LeadAsync(share, ports, wait, stop));
    }

    protected override async Task<(IControlArea Area, Func<NodeParts, KindParts> Parts)> OpenForNodeAsync(NodeServices node)
    {
        if (node.Options.Activation == "dm")
        {
            throw Refusal.Unsupported($"{path} is a directory, and the kernel maps only volumes on LUNs. Omit 'activation': "
                + "guests open the files directly.");
        }
        var domain = await OrCloseAsync(Open(), share => FileDomain.OpenAsync(share));
        return (domain, parts => FileParts.Create(parts, domain));
    }

    LinuxShare Open() => new(path);

    /// <summary>Opens the file, which makes an NFS client fetch its current attributes.</summary>
    DateTime ModificationTime(string file)
    {
        using var handle = File.OpenHandle(System.IO.Path.Combine(path, file), share: FileShare.ReadWrite);
        return File.GetLastWriteTimeUtc(handle);
    }

    async Task ShowAdoptionAsync(FileStorage storage, bool asJson)
    {
        var (held, notes) =
            ((await ShareLeases.HeldAsync(storage)).Select(holder => holder.Name).ToList(), OfflineShareAdoption.Notes(storage));
        string[] lines =
        [
            $"domain {storage.Uuid}, version {storage.Description.Version}, in {path}. 'spm domain adopt --yes' would add:",
            .. OfflineShareAdoption.Added.Select(file => $"  {file}"), .. notes.Select(note => $"Note: {note}"),
            .. held.Select(holder => $"Not possible yet: {holder} is in use. If it is powered off, add --wait."),
            "Nothing was written. Use --yes to proceed.",
        ];
        var reply = new AdoptionReply(
            $"{storage.Uuid}", Adopted: false, Written: false, Notes: notes, InTheWay: held, Files: OfflineShareAdoption.Added);
        Output.Print(asJson, reply, string.Join('\n', lines));
    }
}
