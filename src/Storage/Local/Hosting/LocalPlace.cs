using OvirtSpm.Linux;
using OvirtSpm.Node.Kinds;
using OvirtSpm.Node.Offline;
using OvirtSpm.Node.Startup;
using OvirtSpm.Qemu;
using OvirtSpm.Storage.Local.Kernel;
using OvirtSpm.Storage.Local.Sources;

namespace OvirtSpm.Storage.Local.Hosting;

/// <summary>A domain on this host's local storage. The kinds differ in their <see cref="ILocalStore"/>.</summary>
abstract class LocalPlace : DomainPlace
{
    /// <param name="scratch">The directory of the sockets for QEMU's tools.</param>
    public static LocalPorts Ports(string host, string scratch) => new(
        host, new TemplateSources(new UnixVolumeServer(), scratch, ImageFile.Open, new LocalFiles(), ThisHost.BootClock, Note),
        new LocalFiles(),
        disks => new QemuImager(disks, new UnixVolumeServer(), scratch, ThisHost.BootClock), ThisHost.Choice, ThisHost.BootClock)
    {
        Note = Note,
    };

    /// <summary>The settings of a new domain.</summary>
    /// <param name="unsuitable">Options that the kind refuses, in addition to those of shared domains.</param>
    public static StoreSettings SettingsOf(NewDomain wanted, string kind, params string[] unsuitable) =>
        ((string[])["--io-timeout", "--watchdog-timeout", "--extent-size", "--one-host", .. unsuitable])
            .FirstOrDefault(wanted.Typed.Contains) is { } option
            ? throw Refusal.Unsupported(
                $"{option} does not apply to a domain of --kind {kind}, which is local to this host. Omit the option.")
            : StoreSettings.Default with { Description = wanted.Description is { Length: > 0 } text ? text : null, Homes = wanted.Homes };

    public OfflineLocal Open() =>
        new(ReadAsync, stop => OwnAsync(null, stop), Ports(Environment.MachineName, CommandPorts.Scratch.Value), ThisHost.Hooks());

    public override IStoragePool OpenReader() => Open();

    public override IStoragePool OpenOffline(bool wait) => Open();

    public override IFileTransfer OpenTransfer(bool wait) => Open();

    public override Task<ActivateVolumeReply> ActivateAsync(string volume, bool readOnly, CancellationToken stop) =>
        Open().ActivateAsync(volume, readOnly, stop);

    public override Task<VolumeReply> DeactivateAsync(string volume, bool force, CancellationToken stop) =>
        Open().DeactivateAsync(volume, force, stop);

    public override async Task<IDomainRuntime> AttachAsync(NodeServices node, CancellationToken stop)
    {
        var store = await OwnAsync(node.Address.Value.Url, stop);
        try
        {
            return new LocalRuntime(store, node);
        }
        catch
        {
            await store.DisposeAsync();
            throw;
        }
    }

    public override async Task ExportAsync(RescueExport export, CancellationToken stop)
    {
        await using var store = await ReadAsync();
        var volume = LocalDescription.Find(export.Volume, await store.ListAsync(), store.Uuid);
        var (path, disks) = (store.PathOf(volume), new DiskSpace(new LocalFiles()));
        if (volume.Problem is not null || !File.Exists(path))
        {
            throw Refusal.Conflict($"'{export.Volume}' cannot be exported with --read-only: "
                + $"{volume.Problem ?? $"there is no disk at {path}, and activating one writes to the domain"}.");
        }
        await RequireUnusedAsync();
        using (var open = disks.Open(volume.Name, path, readOnly: true, volume.Notes.SizeBytes))
        {
            await export.RunAsync(
                () => Task.FromResult(new StoredDisk(disks, [open.Layer], $"{File.GetLastWriteTimeUtc(path):O}")), CommandPorts.Offline(),
                stop);
        }
        await RequireUnusedAsync();

        async Task RequireUnusedAsync()
        {
            if (await store.FindUserAsync(volume) is not null)
            {
                throw export.Changed();
            }
        }
    }

    public override async Task<IReadOnlyList<Finding>> CheckHostAsync()
    {
        await using var store = await ReadAsync();
        return
        [
            Finding.Fine(DirectoryFinding, $"{Path}, local to this host"), .. (await store.CheckAsync()).Where(finding => !finding.Ok),
            .. (await store.SpaceAsync()).Warnings.Select(warning => Finding.Wrong(DirectoryFinding, warning)),
        ];
    }

    /// <summary>Opens the store read-only, whichever process owns it.</summary>
    protected abstract Task<ILocalStore> ReadAsync();

    /// <summary>Opens the store to change it.</summary>
    /// <param name="node">The address of the node that will own the store; null for a command.</param>
    protected abstract Task<ILocalStore> OwnAsync(string? node, CancellationToken stop);

    static void Note(string note) => Console.Error.WriteLine($"spm: {note}");
}
