using OvirtSpm.Linux;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Storage.Btrfs;

/// <summary>Creates and removes domains on btrfs.</summary>
static class BtrfsDomain
{
    const string Package = "btrfs-progs";

    /// <param name="Device">A device to format and mount at the directory; null if the directory is already on btrfs.</param>
    /// <param name="Wipe">Format the device even if it contains data.</param>
    /// <param name="Kept">
    /// The directory of <see cref="KeptVolumes"/>, which lists the volumes of an earlier domain with this UUID; null for the default.
    /// </param>
    public sealed record Options(Guid Uuid, StoreSettings Settings, string? Device, bool Wipe, string? Kept = null);

    /// <returns>Instructions for a remaining manual step; null if there is none.</returns>
    public static async Task<string?> CreateAsync(string path, Options options)
    {
        if (options.Settings.Homes is { } given && (!Path.IsPathRooted(given) || !Directory.Exists(given)))
        {
            throw Refusal.Invalid($"--homes {given}: specify the absolute path of an existing directory.");
        }
        var later = options.Device is { } device ? await CreateFileSystemAsync(path, device, options.Wipe) : null;
        if (!Directory.Exists(path))
        {
            throw Refusal.Invalid(
                $"the directory {path} does not exist. Create it on btrfs, or use --device DEV to create a new file system there.");
        }
        var mount = ShareMount.Of(path);
        if (mount.FileSystem != "btrfs")
        {
            throw Refusal.Conflict($"{path} is on {mount.FileSystem}. Specify a directory on btrfs, "
                + $"or use --device DEV to create a new file system on that device and mount it at {path}.");
        }
        if (mount.Options.Contains("ro"))
        {
            throw Refusal.Conflict($"{path} is mounted read-only: 'mount -o remount,rw {Shell.Word(mount.Point)}', then try again.");
        }
        if (options.Settings.Homes is { } homes && ShareMount.Of(homes).Point == mount.Point)
        {
            throw Refusal.Invalid($"--homes {homes} is on the same disk as the domain: "
                + "data that must not be lost belongs on another file system, such as a share.");
        }
        var places = new BtrfsPlaces(path);
        if (File.Exists(places.Domain))
        {
            throw Refusal.Conflict($"{path} already contains a domain. 'spm domain remove --domain {Shell.Word(path)} --yes' removes it.");
        }
        places.Folders.ToList().ForEach(folder => Directory.CreateDirectory(folder));
        var kept = new KeptVolumes(options.Uuid, options.Kept);
        foreach (var lost in kept.Read())
        {
            NotesText.Write(places.KnownOf(lost.Uuid), lost);
        }
        // Write the domain file last, because it marks the domain as complete.
        NotesText.Write(places.Domain, new BtrfsDomainNotes(options.Uuid, BtrfsDomainNotes.CurrentVersion, Description: null, Space: null,
            Homes: null).With(options.Settings));
        return later;
    }

    /// <summary>Removes a domain and all its volumes, but not the file system.</summary>
    public static async Task RemoveAsync(string path, bool yes, CancellationToken stop)
    {
        await using var store = await BtrfsStore.OpenAsync(path, null, stop);
        var volumes = await store.ListAsync();
        if (!yes)
        {
            throw Refusal.Conflict($"{path}: domain {store.Uuid} with {volumes.Count} volumes would be lost. Add --yes to remove it.");
        }
        foreach (var volume in volumes)
        {
            if (volume.Use != VolumeUse.None || await store.FindUserAsync(volume) is not null)
            {
                throw Refusal.Conflict($"{path}: cannot remove the domain: "
                    + $"volume {LocalDescription.Called(volume.Notes)} is in use on this host. Deactivate it first.");
            }
        }
        var places = new BtrfsPlaces(path);
        // Delete the domain file first, so that an interrupted removal leaves no partial domain.
        File.Delete(places.Domain);
        foreach (var folder in (string[])[places.Volumes, places.Bases, places.Drafts, places.Gone])
        {
            Directory.EnumerateFileSystemEntries(folder).ToList().ForEach(BtrfsTrash.Delete);
            Directory.Delete(folder);
        }
        new KeptVolumes(store.Uuid).ForgetAll();
        Directory.Delete(places.Own, recursive: true);
    }

    static async Task<string> CreateFileSystemAsync(string path, string device, bool wipe)
    {
        DeviceOpening.RefuseUsed(device);
        await (wipe ? Task.CompletedTask : SharedDomainRemains.RefuseAsync(device));
        Directory.CreateDirectory(path);
        if (Directory.EnumerateFileSystemEntries(path).Any())
        {
            throw Refusal.Conflict(
                $"{path} is not empty, and mounting a file system there would hide its contents. Specify a new directory.");
        }
        var (code, _, complaint) = await HostTool.CaptureAsync(Package, "mkfs.btrfs", ["-q", .. wipe ? (string[])["-f"] : [], device]);
        if (code != 0)
        {
            throw Refusal.Conflict(complaint.Contains("-f", StringComparison.Ordinal)
                ? $"{device} already contains data. 'wipefs {Shell.Word(device)}' lists the signatures; --wipe overwrites them."
                    : $"cannot create a file system on {device}: {complaint.Trim().ReplaceLineEndings(" ")}");
        }
        await HostTool.RunAsync("mount", "mount", "-t", "btrfs", "-o", "noatime", device, path);
        var uuid = (await HostTool.RunAsync("util-linux", "blkid", "-s", "UUID", "-o", "value", device)).Trim();
        return $"{device} is mounted at {path} until this host reboots. To make the mount persistent, "
            + $"add this line to /etc/fstab:\nUUID={uuid} {path} btrfs noatime 0 0";
    }
}
