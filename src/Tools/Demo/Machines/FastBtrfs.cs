using OvirtSpm.Storage.Btrfs;
using OvirtSpm.Storage.Local;
using OvirtSpm.Storage.Local.Hosting;

namespace OvirtSpm.Tools.Demo.Machines;

sealed class FastBtrfs : IFastDisk
{
    readonly LoopDevice disk;

    FastBtrfs(LoopDevice disk, string folder) => (this.disk, Folder) = (disk, folder);

    public string Folder { get; }

    public LocalPlace Domain => new BtrfsPlace(Folder);

    /// <param name="disk">The result takes ownership of this device.</param>
    public static async Task<IFastDisk> CreateAsync(RunDirectory run, LoopDevice disk)
    {
        var created = new FastBtrfs(disk, run.At("fast"));
        await BtrfsDomain.CreateAsync(created.Folder, new(Guid.NewGuid(), StoreSettings.Default, disk.Path, Wipe: false, run.At("kept")));
        return created;
    }

    public async Task<VerifiedFact> SnapshotsAsync(int machines)
    {
        var listed = (await HostTool.RunAsync("btrfs-progs", "btrfs", "subvolume", "list", "-s", "-o", Folder)).Split('\n', StringSplitOptions.RemoveEmptyEntries).Count(line => line.Contains("vol/", StringComparison.Ordinal));
        return new VerifiedFact("btrfs subvolume list", $"{listed} snapshots of one template", listed == machines);
    }

    public async Task<VerifiedFact> CheckAsync()
    {
        await HostTool.RunAsync("mount", "umount", Folder);
        var (code, _, complaint) = await HostTool.CaptureAsync("btrfs-progs", "btrfs", "check", "--readonly", disk.Path);
        return new VerifiedFact("btrfs check", code == 0 ? "the file system has no errors" : complaint.Trim(), code == 0);
    }

    /// <remarks>No unmount is needed: the mount disappears with the process's mount namespace.</remarks>
    public ValueTask DisposeAsync()
    {
        disk.Dispose();
        return ValueTask.CompletedTask;
    }
}
