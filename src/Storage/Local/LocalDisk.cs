using OvirtSpm.DataPath;
using OvirtSpm.DataPath.Disks;

namespace OvirtSpm.Storage.Local;

/// <summary>Builds the QEMU, libvirt or LXC configuration for an activated local volume.</summary>
static class LocalDisk
{
    /// <param name="path">The path of the attached volume.</param>
    /// <param name="home">The container's persistent home directory; null for none.</param>
    public static ActivateVolumeReply Describe(StoredVolume volume, string path, bool readOnly, string? home)
    {
        var most = Math.Max(volume.Notes.SizeBytes, volume.AllocatedBytes);
        if (volume.Notes.Content == VolumeContent.Tree)
        {
            string[] lines = [$"lxc.rootfs.path = dir:{path}", .. home is null ? [] : (string[])[$"lxc.mount.entry = {home.Replace(" ", @"\040", StringComparison.Ordinal)} home none bind,create=dir 0 0"]];
            return new ActivateVolumeReply(volume.Name, path, readOnly, volume.AllocatedBytes, most, "", [], Lxc: string.Join('\n', lines));
        }
        var isDevice = path.StartsWith("/dev/", StringComparison.Ordinal);
        DiskLayer[] disk = [new DiskLayer(volume.Uuid, path, isDevice, IsRaw: true, readOnly) { IsFile = !isDevice }];
        var options = QemuDisk.BlockDevices(disk);
        return new ActivateVolumeReply(
            volume.Name, path, readOnly, volume.AllocatedBytes, most,
            $"driver={(isDevice ? "host_device" : "file")},node-name={ActiveVolume.NodeName("spm", volume.Uuid)},filename={path.Replace(",", ",,", StringComparison.Ordinal)},cache.direct=on{(readOnly ? ",read-only=on" : "")}",
            [], Disk: new DiskReply(QemuDisk.NodeOf(disk), options, QemuDisk.Arguments(disk), LibvirtDisk.Xml(disk)));
    }
}
