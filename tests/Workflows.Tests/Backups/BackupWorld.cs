using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Storage.Block.Activation;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>A host with two domains, its guests, and a backup directory.</summary>
sealed class BackupWorld : IAsyncDisposable
{
    // Backups flush each file, which a test need not wait for.
    readonly string root = Directory.CreateDirectory(
        Path.Combine(Directory.Exists("/dev/shm") ? "/dev/shm" : Path.GetTempPath(), $"spm-backups-{Guid.NewGuid():N}")).FullName;

    int writes;

    BackupWorld(TestNode[] nodes) => Nodes = nodes;

    public TestNode[] Nodes { get; }

    public List<ModelGuest> Guests { get; } = [];

    public MemoryDisks Content { get; private set; } = new();

    /// <summary>The nodes do not know the step that lists a domain's guests.</summary>
    public bool DeniesUsers { get; set; }

    /// <summary>The exports of a backup appear only after a while, as with an I/O thread before QEMU 9.</summary>
    public bool StagesBackups { get; set; }

    /// <summary>False for a pool whose version is below 3.</summary>
    public bool StoresClaims { get; set; } = true;

    /// <summary>A task has paused the running guests.</summary>
    public bool IsPaused { get; set; }

    /// <summary>The hosts that are fenced or confirmed dead.</summary>
    public List<string> GoneHosts { get; } = [];

    public List<string> ExportWarnings { get; } = [];

    public string Backups => At("backups");

    public BackupCatalog Catalog => new(Backups, PlainFile.OpenImage);

    /// <summary>The notes of the last command.</summary>
    public IReadOnlyList<string> Notes => Last.Progress.Details.Notes;

    WorkflowContext Last { get; set; } = null!;

    public static async Task<BackupWorld> StartAsync()
    {
        var world = new BackupWorld([await TestNode.StartAsync(1), await TestNode.StartAsync(2)]);
        world.Connect();
        return world;
    }

    public string At(string name) => Path.Combine(root, name);

    /// <summary>Starts again without guests, after the nodes were reset. The backup directory stays.</summary>
    public void Connect()
    {
        (Content, writes, IsPaused) = (new(), 0, false);
        Guests.Clear();
        foreach (var node in Nodes)
        {
            node.Imager.Transfer = Content;
            node.Definitions = new ModelDefinitions(this, node);
            node.GuestControl = new ModelRecords(this);
            node.GuestTasks = new ModelQemu(this, node);
        }
    }

    /// <summary>Adds a guest that has written once. Its UUIDs depend only on its position, so they are the same after a reset.</summary>
    /// <param name="domains">The index of each disk's domain. The disks are named <c>NAME-0</c>, <c>NAME-1</c> and so on.</param>
    public async Task<ModelGuest> AddGuestAsync(string name, params int[] domains)
    {
        Guid Uuid(int kind, int disk) => new((Guests.Count + 1) << 16 | kind << 8 | disk, 1, 2, new byte[8]);

        var guest = new ModelGuest(name, Uuid(0, 0));
        foreach (var (index, domain) in domains.Index())
        {
            var request = new CreateVolumeRequest($"{Uuid(1, index)}", $"{Uuid(2, index)}", 1 << 20, "cow", $"{name}-{index}");
            guest.Disks[$"vd{(char)('a' + index)}"] = (await Nodes[domain].AskAsync(request)).Disk!;
        }
        Guests.Add(guest);
        await WriteAsync(guest);
        return guest;
    }

    /// <summary>Each disk by its id.</summary>
    public async Task<Dictionary<string, (TestNode Node, VolumeReply Top)>> TopsAsync()
    {
        Dictionary<string, (TestNode, VolumeReply)> tops = [];
        foreach (var node in Nodes)
        {
            foreach (var top in (await node.VolumesAsync()).Where(VolumePart.IsTop))
            {
                tops.Add(top.Disk!, (node, top));
            }
        }
        return tops;
    }

    public async Task<List<string?>> AliasesAsync() => [.. (await TopsAsync()).Values.Select(one => one.Top.Alias).Order()];

    /// <returns>False if an operation holds one of the disks, or blocks the guest.</returns>
    public async Task<bool> TryStartAsync(ModelGuest guest) => await TryStartAsync(guest, await DisksAsync(guest));

    public async Task StopAsync(ModelGuest guest) => await StopAsync(guest, await DisksAsync(guest));

    /// <summary>A stopped guest is started for the write, if it can be.</summary>
    /// <param name="disks">The result of <see cref="DisksAsync"/>, which takes longer than the write.</param>
    public async Task WriteAsync(ModelGuest guest, List<(TestNode Node, VolumeReply Top)>? disks = null)
    {
        disks ??= await DisksAsync(guest);
        var wasRunning = guest.IsRunning;
        if (IsPaused || !wasRunning && !await TryStartAsync(guest, disks))
        {
            return;
        }
        guest.Firmware = ++writes;
        disks.ForEach(disk => Content[disk.Top.Volume] = writes);
        if (!wasRunning)
        {
            await StopAsync(guest, disks);
        }
    }

    public async Task<List<(TestNode Node, VolumeReply Top)>> DisksAsync(ModelGuest guest)
    {
        var tops = await TopsAsync();
        return [.. guest.Disks.Values.Select(id => tops[id])];
    }

    /// <returns>The numbers on the guest's disks, and last the one in its UEFI variables.</returns>
    public async Task<int[]> ReadAsync(string name)
    {
        var guest = Guests.Single(one => one.Name == name);
        return [.. (await DisksAsync(guest)).Select(disk => Content[disk.Top.Volume]), guest.Firmware];
    }

    public async Task AssertReadsAsync(string name, params int[] numbers) => Assert.Equal(numbers, await ReadAsync(name));

    public async Task AssertDisksAsync(params string?[] aliases) => Assert.Equal(aliases, await AliasesAsync());

    public async Task DeleteAsync(ModelGuest guest)
    {
        foreach (var (node, top) in await DisksAsync(guest))
        {
            await node.AskAsync(new DeleteVolumeRequest(top.Volume));
        }
        Guests.Remove(guest);
    }

    /// <summary>The request of <c>--all --auto</c>.</summary>
    public BackupRequest Nightly(string checkpoint) => new(Backups, new(checkpoint) { Disks = [] })
    {
        IsAutomatic = true,
        CopyExport = (export, _, writer, path, _, stop) => ModelQemu.CopyAsync(export.Disk, writer, path, stop),
    };

    public BackupRequest Manual(string checkpoint, string? guest, params string[] disks) =>
        Nightly(checkpoint) with { IsAutomatic = false, Work = new(checkpoint) { Guest = guest, Disks = disks } };

    /// <param name="domain">The index of the only domain to back up.</param>
    public Task<BackupOutcome> TryBackUpAsync(BackupRequest request, WorkflowContext? context = null, int? domain = null)
    {
        var all = Use(context).Domains.All;
        return new BackupRun(Last, request) { CoversHost = domain is null }.RunAsync(domain is { } only ? [all[only]] : all);
    }

    public async Task BackUpAsync(BackupRequest request, WorkflowContext? context = null, int? domain = null) =>
        Assert.Empty((await TryBackUpAsync(request, context, domain)).Failures);

    public async Task<DefinitionReply> RestoreAsync(
        string guest, string? copy, string? checkpoint = null, WorkflowContext? context = null) =>
        await new GuestRestore(Use(context), await GuestSource.FindAsync(Last, Backups, guest, checkpoint, null), copy).RunAsync(null);

    public async Task<DefinitionReply> RollBackAsync(string guest, string? checkpoint = null, WorkflowContext? context = null) =>
        await new RestoreInPlace(Use(context), await GuestSource.FindAsync(Last, Backups, guest, checkpoint, null)).RunAsync(null);

    public BackupInspection Inspect() => new(Use(null), Catalog);

    public async Task VerifyAsync() => await Inspect().RequireRestorableAsync(await Inspect().DisksAsync(readsData: true));

    /// <summary>Ends the transfers of killed commands, as their idle timeout does.</summary>
    public async Task ExpireTransfersAsync()
    {
        foreach (var node in Nodes)
        {
            await using var client = new TestCommand().Connect(node.Url);
            foreach (var task in node.Tasks.List().Where(task => !task.HasEnded))
            {
                await client.EndTaskAsync(task.Task);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await ExpireTransfersAsync();
        foreach (var node in Nodes)
        {
            await node.DisposeAsync();
        }
        Directory.Delete(root, recursive: true);
    }

    static async Task<bool> TryStartAsync(ModelGuest guest, List<(TestNode Node, VolumeReply Top)> disks)
    {
        if (guest.Rollback is not null)
        {
            return false;
        }
        // A local domain neither watches the guest, nor keeps a download from a disk that is in use.
        disks = disks.FindAll(disk => !LocalDomain.Is(disk.Node.Kind));
        var held = disks.TakeWhile(disk => disk.Node.Term.Maps.TryHold(disk.Top.Slot!.Value)).ToList();
        if (held.Count < disks.Count)
        {
            held.ForEach(disk => disk.Node.Term.Maps.Release(disk.Top.Slot!.Value));
            return false;
        }
        foreach (var (node, top) in disks)
        {
            await node.Term.Maps.SetAsync(top.Slot!.Value, ActivationMode.ReadWrite, 1);
            await WriteStamp.WriteAsync(node.Term.Domain.Leases, top.Slot.Value, $"{Guid.NewGuid()}");
            node.Active.Add(new(top.Volume, ReadOnly: false, "", 0, 0, 0, 0));
            node.Watched.Add(new(guest.Name, "", "watching", [new(top.Volume, "", 0, null, null, 0, null, null, [])]));
        }
        return guest.IsRunning = true;
    }

    static async Task StopAsync(ModelGuest guest, List<(TestNode Node, VolumeReply Top)> disks)
    {
        foreach (var (node, top) in disks.Where(disk => !LocalDomain.Is(disk.Node.Kind)))
        {
            await node.Term.Maps.SetAsync(top.Slot!.Value, ActivationMode.Inactive, 1);
            node.Term.Maps.Release(top.Slot.Value);
            node.Active.RemoveAll(one => one.Volume == top.Volume);
            node.Watched.RemoveAll(one => one.Name == guest.Name);
        }
        guest.IsRunning = false;
    }

    WorkflowContext Use(WorkflowContext? context) => Last = context ?? new TestCommand(Nodes).Context;
}
