using OvirtSpm.LvmMetadata.Mapping;
using OvirtSpm.Storage.Local;
using OvirtSpm.Storage.Local.Hosting;
using OvirtSpm.Storage.LvmThin;

namespace OvirtSpm.Tools.Demo.Machines;

/// <remarks>
/// Volume groups are not confined to a mount namespace. The group is therefore named after this process, so that the next run can remove it
/// if this one is killed.
/// </remarks>
sealed class FastThin : IFastDisk
{
    const string Package = "lvm2";

    const long FolderBytes = 512 << 20;

    readonly LoopDevice disk;
    readonly string group;

    FastThin(LoopDevice disk, string group, string folder) => (this.disk, this.group, Folder) = (disk, group, folder);

    public string Folder { get; }

    public LocalPlace Domain => new ThinPlace(group);

    /// <param name="disk">The result takes ownership of this device.</param>
    public static async Task<IFastDisk> CreateAsync(RunDirectory run, LoopDevice disk)
    {
        var created = new FastThin(disk, RunDirectory.Prefix + $"{ProcessIdentity.Own}".Replace(' ', '-'), run.At("fast"));
        try
        {
            await ThinDomain.CreateAsync(created.group, new(Guid.NewGuid(), StoreSettings.Default, disk.Path, Wipe: false));
            await created.MountAsync();
            return created;
        }
        catch
        {
            await created.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Removes the volume groups of killed runs. Only groups on a single loop device are removed, because a group on a real disk could have
    /// such a name.
    /// </summary>
    public static async Task RemoveLeftoversAsync(Action<string> report)
    {
        foreach (var name in (await HostTool.RunAsync(Package, "vgs", "--noheadings", "-o", "vg_name")).Split('\n', StringSplitOptions.TrimEntries).Where(name => name.StartsWith(RunDirectory.Prefix, StringComparison.Ordinal)))
        {
            if (ProcessIdentity.TryParse(name[RunDirectory.Prefix.Length..].Replace('-', ' ')) is { IsAlive: false }
                && (await HostTool.RunAsync(Package, "vgs", "--noheadings", "-o", "pv_name", name)).Trim().Split('\n') is [var only] && only.StartsWith("/dev/loop", StringComparison.Ordinal))
            {
                report(await ThinDomain.DiscardAsync(name) is { } error
                    ? $"cannot remove volume group {name}, left by an earlier run: {error}"
                    : $"removed volume group {name}, left by an earlier run");
            }
        }
    }

    public async Task<VerifiedFact> SnapshotsAsync(int machines)
    {
        var listed = (await HostTool.RunAsync(Package, "lvs", "--noheadings", "-o", "origin", "-S", "segtype=thin", group)).Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).CountBy(origin => origin).ToList();
        return new VerifiedFact("lvs", $"{listed.Sum(origin => origin.Value)} snapshots of one template", listed is [{ Value: var all }] && all == machines);
    }

    /// <remarks>thin_check reads a snapshot of the pool's metadata, since the pool is in use.</remarks>
    public async Task<VerifiedFact> CheckAsync()
    {
        await HostTool.RunAsync("mount", "umount", Folder);
        var pool = (await HostTool.RunAsync(Package, "lvs", "--noheadings", "-o", "lv_name", "-S", "segtype=thin-pool", group)).Trim();
        var map = LvmDeviceName.Of(group, pool);
        await HostTool.RunAsync("dmsetup", "dmsetup", "message", $"{map}-tpool", "0", "reserve_metadata_snap");
        var (code, _, complaint) =
            await HostTool.CaptureAsync("thin-provisioning-tools", "thin_check", "-q", "-m", $"/dev/mapper/{map}_tmeta");
        await HostTool.RunAsync("dmsetup", "dmsetup", "message", $"{map}-tpool", "0", "release_metadata_snap");
        return new VerifiedFact("thin_check", code == 0 ? "the pool has no errors" : complaint.Trim(), code == 0);
    }

    public async ValueTask DisposeAsync()
    {
        await HostTool.CaptureAsync("mount", "umount", "-q", Folder);
        await ThinDomain.DiscardAsync(group);
        disk.Dispose();
    }

    /// <summary>Creates and mounts a file system for the overlays, on a volume of the domain.</summary>
    async Task MountAsync()
    {
        await using var pool = Domain.Open();
        var volume = await pool.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, FolderBytes, "raw", "overlays"));
        var device = (await pool.ActivateAsync(volume.Volume, readOnly: false, CancellationToken.None)).Socket;
        await HostTool.RunAsync("e2fsprogs", "mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", device);
        Directory.CreateDirectory(Folder);
        await HostTool.RunAsync("mount", "mount", "-o", "noatime,discard", device, Folder);
    }
}
