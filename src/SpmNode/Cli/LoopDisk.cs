using OvirtSpm.Linux;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>Attaches a raw volume of a file domain as a loop device, for tools that need a block device.</summary>
/// <remarks>
/// The loop driver does not take QEMU's locks. It is given a file that is already locked, and the locks last as long as it keeps that file
/// open (F2).
/// </remarks>
static class LoopDisk
{
    /// <returns>The loop device's path.</returns>
    public static async Task<string> AttachAsync(NodeClient node, string volume, bool readOnly, bool exclusive)
    {
        if (readOnly)
        {
            throw Refusal.Unsupported(
                "a loop device is always attached read-write. Omit --read-only; 'mount -o ro' mounts a file system on it read-only.");
        }
        if (await node.AskAsync(new GetDomainRequest()) is not { Kind: "file" })
        {
            throw Refusal.Unsupported(
                "--as loop applies only to file domains. Volumes on a LUN are block devices if the node runs with '--activation dm'.");
        }
        if (await node.AskAsync(new GetVolumeRequest(volume)) is { Format: not "raw" } other)
        {
            throw Refusal.Unsupported($"volume {other.Volume} has the format {other.Format}: a tool would see the image instead of the "
                + "disk, and overwrite it. 'qemu-nbd --connect' attaches such a disk as a block device; "
                + "'spm volume export --format raw' creates a raw copy.");
        }
        var active = await node.ActivateAsync(volume, readOnly: false, exclusive);
        if (LoopDevice.Of(active.Socket) is [var before, ..])
        {
            return before;
        }
        try
        {
            using var file = File.OpenHandle(active.Socket, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
            return ImageLocks.TryTakeAll(file)
                ? LoopDevice.AttachPersistent(file, active.Socket, (await node.AskAsync(new GetDomainRequest())).SectorSize)
                : throw Refusal.Conflict($"volume {active.Volume} is open in another program. Stop that program first.");
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            await node.DeactivateAsync(volume, force: false);
            throw Refusal.Unavailable($"volume {active.Volume} was not attached as a loop device: {failed.Message}. Attaching requires "
                + "root, and takes place on the host where the command runs.");
        }
    }

    /// <summary>Detaches the volume's loop devices. A device that is in use keeps the file open, so the volume stays active.</summary>
    public static async Task DetachAsync(NodeClient node, string volume)
    {
        var attached = (await node.StatusAsync()).Active.Select(active => (active.Volume, Devices: LoopDevice.Of(active.Socket))).Where(one => one.Devices.Count > 0).ToList();
        if (attached.Count > 0 && await node.AskAsync(new GetVolumeRequest(volume)) is { Volume: var uuid })
        {
            attached.Where(one => one.Volume == uuid).SelectMany(one => one.Devices).ToList().ForEach(LoopDevice.Detach);
        }
    }
}
